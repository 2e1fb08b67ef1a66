package natstx

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// The properties of a letter in a DeadLetterStore. Stored letters outlive releases, so names and formats must not change.
const (
	propertySubject   = "subject"
	propertyStream    = "stream"
	propertyConsumer  = "consumer"
	propertySequence  = "sequence"
	propertyTimestamp = "timestamp"
	propertyDomain    = "domain" // only if the server reports one
)

// openStore is the start-up check with a DeadLetterStore.
func (c *consumption) openStore(ctx context.Context) {
	c.source.checkStream(ctx)
	if c.source.info.Load().Config.Durable == "" {
		c.policy.Log(ctx, slog.LevelWarn, "the consumer is not durable, and only a consumer with the same name can retry its "+
			"dead letters: set Durable")
	}
	sources := []string{c.letterSource()}
	c.policy.Letters = consume.Letters{Sources: func() []string { return sources }, Handle: c.retryLetter}
}

// letterSource includes the domain or API prefix, because another domain or account can use the same names. The names cannot
// contain a slash.
func (c *consumption) letterSource() string {
	source, options := c.source.stream+"/"+c.source.name, c.api.js.Options()
	if scope := cmp.Or(options.Domain, options.APIPrefix); scope != "" {
		source = scope + "/" + source
	}
	return "nats:" + source
}

// Letter returns the message as the handler receives it. The timestamp in Ref tells apart the messages of a re-created stream.
func (m *message) Letter(ctx context.Context) (deadletter.Letter, error) {
	header, err := m.handlerHeaders(ctx)
	if err != nil {
		return deadletter.Letter{}, err
	}
	m.deadLettered = true // the policy acks only once the letter is stored
	sequence, timestamp := strconv.FormatUint(m.meta.Sequence.Stream, 10), m.meta.Timestamp.UTC().Format(time.RFC3339Nano)
	l := deadletter.Letter{Source: m.letterSource(), Ref: sequence + "@" + timestamp, Body: m.msg.Data()}
	for _, name := range slices.Sorted(maps.Keys(header)) {
		for _, value := range header[name] {
			l.Headers = append(l.Headers, field(name, value))
		}
	}
	l.Properties = deadletter.Fields{
		field(propertySubject, m.msg.Subject()), field(propertyStream, m.meta.Stream), field(propertyConsumer, m.meta.Consumer),
		field(propertySequence, sequence), field(propertyTimestamp, timestamp),
	}
	if m.meta.Domain != "" {
		l.Properties = append(l.Properties, field(propertyDomain, m.meta.Domain))
	}
	return l, nil
}

func field(name, value string) deadletter.Field {
	return deadletter.Field{Name: name, Value: []byte(value)}
}

// retryLetter rejects a letter with incomplete properties: an id derived from them could be another message's.
func (c *consumption) retryLetter(ctx context.Context, l deadletter.Letter) error {
	meta, err := metadataOf(l)
	if err != nil {
		return txidem.Permanent(fmt.Errorf("natstx: rebuild the message: %w: store the letter with the properties in the README", err))
	}
	var header nats.Header
	if len(l.Headers) > 0 {
		header = nats.Header{}
	}
	for _, f := range l.Headers {
		header.Add(f.Name, string(f.Value))
	}
	msg := retried{subject: string(l.Properties.Get(propertySubject)), meta: meta}
	msg.data, msg.header = l.Body, header
	return c.handle(ctx, msg)
}

func metadataOf(l deadletter.Letter) (meta jetstream.MsgMetadata, err error) {
	get := func(name string) string { return string(l.Properties.Get(name)) }
	for _, name := range []string{propertySubject, propertyStream, propertyConsumer, propertySequence, propertyTimestamp} {
		if get(name) == "" {
			return meta, fmt.Errorf("the property %q is missing", name)
		}
	}
	if meta.Sequence.Stream, err = strconv.ParseUint(get(propertySequence), 10, 64); err != nil {
		return meta, fmt.Errorf("the property %q: %w", propertySequence, err)
	}
	timestamp, err := time.Parse(time.RFC3339Nano, get(propertyTimestamp))
	if err != nil {
		return meta, fmt.Errorf("the property %q: %w", propertyTimestamp, err)
	}
	meta.Timestamp = time.Unix(0, timestamp.UnixNano()) // in the local zone, as nats.go returns it
	meta.Stream, meta.Consumer, meta.Domain = get(propertyStream), get(propertyConsumer), get(propertyDomain)
	meta.NumDelivered = uint64(max(l.Attempts, 0)) + 1
	// The consumer sequence changes with each delivery, so it is not stored. If a handler uses it as an id all the same, a
	// constant would make every retry but the first a duplicate.
	meta.Sequence.Consumer = uint64(math.MaxInt64 - l.ID) //nolint:gosec // ids are positive
	return meta, nil
}

// retried is a message rebuilt from a letter. It overrides the methods that unanswered leaves to the delivered message.
type retried struct {
	unanswered
	subject string
	meta    jetstream.MsgMetadata
}

func (r retried) Metadata() (*jetstream.MsgMetadata, error) { return &r.meta, nil }
func (r retried) Subject() string                           { return r.subject }
func (retried) Reply() string                               { return "" }
func (retried) InProgress() error                           { return nil } // the store renews its lease
