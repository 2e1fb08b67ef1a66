package natstx

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/txidem/txidem-go/internal/consume"
)

// Server error codes that nats.go does not name.
const (
	codeMessageTooLarge jetstream.ErrorCode = 10054
	codeHeadersTooLarge jetstream.ErrorCode = 10097
)

// destination is the dead-letter subject and its stream.
type destination struct {
	api     *client
	policy  *consume.Consumer
	subject string
	source  *source
	opened  bool

	skipSettings, skipConsumers atomic.Bool // the user may not read them
}

// open checks both streams at start.
func (d *destination) open(ctx context.Context) error {
	dead, err := d.check(ctx)
	if err != nil {
		return err
	}
	d.opened = true
	if dead != nil && dead.MaxAge > 0 {
		d.policy.Log(ctx, slog.LevelWarn, fmt.Sprintf("stream %s deletes dead letters after MaxAge %s", dead.Name, dead.MaxAge))
	}
	source := d.source.checkStream(ctx)
	if dead == nil || source == nil {
		return nil
	}
	return d.wrap(dead.Name, checkAgainstSource(dead, source, d.api.js.Conn().MaxPayload()))
}

// check verifies that a stream keeps dead letters. It returns the stream's settings, or nil if the user may not read them.
func (d *destination) check(ctx context.Context) (*jetstream.StreamConfig, error) {
	name, err := d.find(ctx)
	if err != nil || d.skipSettings.Load() {
		return nil, err
	}
	stream, err := d.api.stream(ctx, name)
	if err != nil {
		return nil, d.wrap(name, d.waive(ctx, &d.skipSettings, err))
	}
	settings := &stream.CachedInfo().Config
	return settings, d.wrap(name, cmp.Or(checkKeeps(settings), d.checkInterest(ctx, stream)))
}

func (d *destination) find(ctx context.Context) (string, error) {
	name, err := request(ctx, d.api, "STREAM.NAMES", func(ctx context.Context) (string, error) {
		return d.api.js.StreamNameBySubject(ctx, d.subject)
	})
	switch {
	case errors.Is(err, jetstream.ErrStreamNotFound):
		return "", fmt.Errorf("natstx: no stream has the DeadLetter subject %q: create one", d.subject)
	case err != nil:
		return "", fmt.Errorf("natstx: find the stream of the DeadLetter subject %q: %w", d.subject, err)
	case name == d.source.stream:
		return "", d.wrap(name, errors.New("it is the consumed stream: use another one"))
	default:
		return name, nil
	}
}

func (d *destination) checkInterest(ctx context.Context, stream jetstream.Stream) error {
	info := stream.CachedInfo()
	switch {
	case info.Config.Retention != jetstream.InterestPolicy:
		return nil
	case info.State.Consumers == 0:
		return errNoInterest
	case d.skipConsumers.Load():
		return nil
	}
	found, err := request(ctx, d.api, "CONSUMER.LIST."+info.Config.Name, func(ctx context.Context) (bool, error) {
		return hasInterest(ctx, stream, d.subject)
	})
	if err == nil && !found {
		return errNoInterest
	}
	return d.waive(ctx, &d.skipConsumers, err)
}

// waive turns off a check that the user lacks the permission for, and returns any other error. A leaf node or an account
// boundary can drop a request silently, so at start a timeout counts as a denial.
func (d *destination) waive(ctx context.Context, skip *atomic.Bool, err error) error {
	dropped := !d.opened && errors.Is(err, context.DeadlineExceeded)
	if !forbidden(err) && !dropped {
		return err
	}
	skip.Store(true)
	warn(ctx, d.policy, "cannot verify that the dead-letter stream keeps messages", err)
	return nil
}

func (d *destination) wrap(stream string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("natstx: stream %s of the DeadLetter subject %q: %w", stream, d.subject, err)
}

// store publishes the body with the first set of headers that fits, and returns its index. It checks the stream every time,
// because the server also confirms a message that it drops.
func (d *destination) store(ctx context.Context, body []byte, choices []nats.Header) (chosen int, err error) {
	if _, err := d.check(ctx); err != nil {
		return 0, err
	}
	for i, header := range choices {
		if err = d.publish(ctx, body, header); !tooLarge(err) {
			return i, err
		}
	}
	return 0, fmt.Errorf("%w: raise the dead-letter stream's MaxMsgSize or the server's max_payload", err)
}

func (d *destination) publish(ctx context.Context, body []byte, header nats.Header) error {
	ack, err := request(ctx, d.api, `"`+d.subject, func(ctx context.Context) (*jetstream.PubAck, error) {
		return d.api.js.PublishMsg(ctx, &nats.Msg{Subject: d.subject, Header: header, Data: body})
	})
	if err == nil && ack.Sequence == 0 {
		return errors.New("the server reported a duplicate of a dead letter that it has not stored")
	}
	return err
}

func tooLarge(err error) bool {
	var refusal *jetstream.APIError
	if errors.As(err, &refusal) {
		return refusal.ErrorCode == codeMessageTooLarge || refusal.ErrorCode == codeHeadersTooLarge
	}
	return errors.Is(err, nats.ErrMaxPayload)
}
