package redistx

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

// Handler processes a message, and leaves the ack to [Consume]. txidem.Wrap, WrapPipeline, WrapLease and the others return
// one for messages of type redis.XMessage, and [JSON] makes one for your own type.
type Handler func(context.Context, redis.XMessage) error

// JSON returns a Handler that decodes one field of the entry as JSON. The other fields become the message's txidem.Headers.
// An entry whose field is missing or cannot be decoded is dead-lettered. JSON panics when handle is nil.
func JSON[M any](field string, handle func(context.Context, M) error) Handler {
	return consume.JSON(packageName, func(msg redis.XMessage) ([]byte, txidem.Headers, error) {
		body, ok := msg.Values[field].(string)
		if !ok {
			return nil, nil, consume.Undecodable(fmt.Errorf("redistx: the entry has no field %q", field))
		}
		headers := txidem.Headers{}
		for name, value := range msg.Values {
			if text, ok := value.(string); ok && name != field {
				headers[name] = []string{text}
			}
		}
		return []byte(body), headers, nil
	}, handle)
}

// Consume processes the messages of a consumer group until ctx ends. It first checks cfg and the server, and returns an error
// that says what to change.
//
// When ctx ends it stops fetching, waits for the running handlers, releases its other messages and returns nil. It returns an
// error when the group is deleted, access is denied or the client is closed; it retries after any other error from Redis. It
// may be called several times for one group, in one process or in many. It panics when handle is nil.
func Consume(ctx context.Context, client redis.UniversalClient, handle Handler, cfg *Config) error {
	if handle == nil {
		panic("redistx: Consume needs a handler")
	}
	c := &consumer{client: client, handle: handle}
	if cfg != nil {
		c.cfg = *cfg
	}
	c.cfg.MinIdle = cmp.Or(c.cfg.MinIdle, DefaultMinIdle)
	var err error
	if c.policy, err = consume.New(c.cfg.policy()); err != nil {
		return err
	}
	c.policy.AckDeadline = c.cfg.MinIdle
	c.policy.Letters = consume.Letters{Sources: func() []string { return []string{c.cfg.letterSource()} }, Handle: c.retryLetter}
	c.pipelines = c.newPipelines()
	return c.policy.Run(ctx, c.check, c.fetch)
}

// consumer is one call of Consume.
type consumer struct {
	client redis.UniversalClient
	handle Handler
	cfg    Config
	policy *consume.Consumer

	pipelines *consume.Batcher[scriptCall, *redis.Cmd]

	abort   context.CancelCauseFunc   // ends fetch with an error
	kept    atomic.Int64              // entries that wait in memory for a retry or for their dead letter to be stored
	failure atomic.Pointer[time.Time] // when a request last failed
}
