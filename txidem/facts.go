package txidem

import (
	"fmt"
	"time"

	"github.com/txidem/txidem-go/internal/handlertx"
)

// facts are what the options say of a message, or of those of a batch, or how it is got from one.
type facts struct {
	made    time.Time   // of the one message
	times   []time.Time // of the messages of a batch
	timeOf  any         // func(M) time.Time, of a wrapper
	print   []byte      // the same for the fingerprint
	prints  [][]byte
	printOf any // func(M) []byte
}

// misfit says why the options do not fit a call for one message, or for a batch of several.
func (f *facts) misfit(batch bool, messages int) error {
	switch {
	case f.timeOf != nil:
		return handlertx.Setup("txidem: TimeOf is an option of the wrappers: use WithMessageTime or WithMessageTimes here")
	case f.printOf != nil:
		return handlertx.Setup("txidem: FingerprintOf is an option of the wrappers: use WithFingerprint or WithFingerprints here")
	case batch && !f.made.IsZero():
		return handlertx.Setup("txidem: WithMessageTime is for one message: use WithMessageTimes for a batch")
	case batch && f.print != nil:
		return handlertx.Setup("txidem: WithFingerprint is for one message: use WithFingerprints for a batch")
	case f.times != nil && len(f.times) != messages:
		return handlertx.Setup(fmt.Sprintf("txidem: WithMessageTimes has %d times for %d messages", len(f.times), messages))
	case f.prints != nil && len(f.prints) != messages:
		return handlertx.Setup(fmt.Sprintf("txidem: WithFingerprints has %d for %d messages", len(f.prints), messages))
	default:
		return nil
	}
}

// describe notes what is known of the message at a place of the batch, or of the one there is.
func (g *Guard) describe(m *message, f *facts, at int) (err error) {
	made, sum := f.made, f.print
	if f.times != nil {
		made = f.times[at]
	}
	if f.prints != nil {
		sum = f.prints[at]
	}
	if m.made, err = g.timeOf(m.id, made); err == nil {
		m.print, err = g.fingerprint(m.id, sum)
	}
	return err
}

// factsOf gets what is known of messages of type M.
type factsOf[M any] struct {
	time  func(M) time.Time
	print func(M) []byte
}

// factsFor panics when an option does not fit a wrapper for messages of type M.
func factsFor[M any](wrapper string, o options) (f factsOf[M]) {
	var timeFits, printFits bool
	f.time, timeFits = o.timeOf.(func(M) time.Time)
	f.print, printFits = o.printOf.(func(M) []byte)
	switch {
	case !o.made.IsZero() || o.times != nil:
		panic("txidem: " + wrapper + " is for many messages, and WithMessageTime for one: use TimeOf")
	case o.print != nil || o.prints != nil:
		panic("txidem: " + wrapper + " is for many messages, and WithFingerprint for one: use FingerprintOf")
	case o.timeOf != nil && (!timeFits || f.time == nil):
		panic(fmt.Sprintf("txidem: %s: TimeOf has a %T, and the messages are of another type", wrapper, o.timeOf))
	case o.printOf != nil && (!printFits || f.print == nil):
		panic(fmt.Sprintf("txidem: %s: FingerprintOf has a %T, and the messages are of another type", wrapper, o.printOf))
	}
	return f
}

// of adds what is known of a message to the options of its wrapper.
func (f factsOf[M]) of(msg M, opts []Option) []Option {
	opts = opts[:len(opts):len(opts)]
	if f.time != nil {
		opts = append(opts, WithMessageTime(f.time(msg)))
	}
	if f.print != nil {
		opts = append(opts, WithFingerprint(f.print(msg)))
	}
	return opts
}

// ofAll is of for a batch.
func (f factsOf[M]) ofAll(msgs []M, opts []BatchOption) []BatchOption {
	opts = opts[:len(opts):len(opts)]
	if f.time != nil {
		opts = append(opts, WithMessageTimes(each(msgs, f.time)))
	}
	if f.print != nil {
		opts = append(opts, WithFingerprints(each(msgs, f.print)))
	}
	return opts
}

func each[M, F any](msgs []M, f func(M) F) []F {
	all := make([]F, len(msgs))
	for i, m := range msgs {
		all[i] = f(m)
	}
	return all
}
