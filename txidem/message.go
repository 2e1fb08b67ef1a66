package txidem

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/internal/handlerctx"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/msgid"
	"github.com/txidem/txidem-go/internal/record"
)

// MaxID is the maximum length of a message id in bytes. A longer one is rejected with [ErrInvalidID].
const MaxID = 1024

// TimeOfUUIDv7 returns the time in a version 7 UUID, for [Config.MessageTime]. It reads upper and lower case, with or without
// dashes, in braces or parentheses, after "urn:uuid:", and as the key in an id of contrib/http. It returns false for any other
// text. The id is still stored verbatim: two spellings of one UUID are two messages.
//
// One in 64 hashes of 32 hex digits looks like a UUIDv7, so without dashes only a time from 2020 to a year from now counts.
// About one hash in 70,000 still passes: if your ids include hashes, wrap this function to exclude them.
func TimeOfUUIDv7(id string) (time.Time, bool) { return msgid.TimeOfUUIDv7(id) }

// TimeOfULID returns the time in a 26-character ULID, for [Config.MessageTime]. It reads upper and lower case, also as the key
// in an id of contrib/http. It returns false for any other text.
func TimeOfULID(id string) (time.Time, bool) { return msgid.TimeOfULID(id) }

// message is a message that a Guard has admitted.
type message struct {
	record.Message
	g      *Guard
	misses int // claims that neither inserted nor found a record
}

// admit validates a message and determines its time and fingerprint. Every entry point calls it before sending anything.
func (g *Guard) admit(ctx context.Context, id string, o *options) (message, error) {
	m := message{g: g, Message: record.Message{ID: id}}
	if err := g.ready(); err != nil {
		return m, err
	}
	guarded, err := checkID(id, g.cfg.RequireID)
	if guarded && handlerctx.HoldsMessage(ctx, &g.scope, id) {
		err = m.withKey(fmt.Errorf("%w: the call comes from its own handler", ErrAlreadyClaimed))
	}
	if err := cmp.Or(err, o.validate()); err != nil || !guarded {
		return m, err
	}
	var ok bool
	switch m.Time, ok = g.table.TimeOf(id, o.time); {
	case !ok:
		return m, m.withKey(ErrNoMessageTime)
	case len(o.fingerprint) > MaxFingerprint:
		return m, m.withKey(handlertx.Setup(fmt.Sprintf("txidem: the fingerprint has %d bytes, and at most %d are allowed: "+
			"pass a hash of the content", len(o.fingerprint), MaxFingerprint)))
	case len(o.fingerprint) > 0:
		m.Fingerprint = o.fingerprint
		return m, g.table.Require(layout.Fingerprints)
	default:
		return m, nil
	}
}

// checkID reports whether a message with this id is deduplicated, or returns an *IDError.
func checkID(id string, required bool) (guarded bool, err error) {
	if id == "" && !required {
		return false, nil
	}
	if err := msgid.Validate(id, MaxID); err != nil {
		return false, &IDError{ID: id, Problem: err.Error()}
	}
	return true, nil
}

// withKey adds the message's id and consumer to an error.
func (m *message) withKey(err error) error {
	return fmt.Errorf("%w: id %q, consumer %q", err, msgid.Truncate(m.ID), m.g.cfg.Consumer)
}

// withTime is withKey for an error about the message's time.
func (m *message) withTime(err error) error {
	return fmt.Errorf("%w, message time %s", m.withKey(err), m.Time.Format(time.RFC3339))
}
