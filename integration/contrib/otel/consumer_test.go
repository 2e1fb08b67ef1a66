package otel

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	natstx "github.com/txidem/txidem-go/contrib/nats"
	txidemotel "github.com/txidem/txidem-go/contrib/otel"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/natsserver"
	"github.com/txidem/txidem-go/txidem"
)

// queue is a NATS stream whose consumer reports to a Telemetry. A message's id selects how it fails.
type queue struct {
	t         *testing.T
	js        jetstream.JetStream
	recovered atomic.Bool
	handled   atomic.Int32
}

type order struct{ ID string }

func (s *shop) consume(telemetry *txidemotel.Telemetry) *queue {
	t := s.t
	conn, err := nats.Connect(natsserver.Start(t).URL())
	require.NoError(t, err)
	t.Cleanup(conn.Close)
	q := &queue{t: t}
	q.js, err = jetstream.New(conn)
	require.NoError(t, err)
	for _, name := range []string{"orders", "dead"} {
		_, err := q.js.CreateStream(t.Context(), jetstream.StreamConfig{Name: name})
		require.NoError(t, err)
	}
	source, err := q.js.CreateConsumer(t.Context(), "orders", jetstream.ConsumerConfig{Durable: consumer})
	require.NoError(t, err)
	guarded := txidem.Wrap(s.guard, func(o order) string { return o.ID }, q.handle)
	handle := natstx.JSON(func(ctx context.Context, o order) error {
		defer q.handled.Add(1)
		return guarded(ctx, o)
	})
	ended := make(chan error, 1)
	go func() {
		ended <- natstx.Consume(t.Context(), q.js, source, handle, &natstx.Config{
			DeadLetter: "dead", GiveUpAfter: 2, Observer: telemetry,
			Backoff: txidem.Backoff{Max: 100 * time.Millisecond}, Logger: slog.New(slog.DiscardHandler),
		})
	}()
	t.Cleanup(func() { require.NoError(t, <-ended) })
	return q
}

func (q *queue) handle(_ context.Context, _ pgx.Tx, o order) error {
	switch err := errors.New(o.ID); {
	case o.ID == "failing":
		return err
	case o.ID == "permanent":
		return txidem.Permanent(err)
	case o.ID == "outage" && !q.recovered.Load():
		return txidem.Unavailable(err)
	}
	return nil
}

func (q *queue) publish(body string, header nats.Header) {
	_, err := q.js.PublishMsg(q.t.Context(), &nats.Msg{Subject: "orders", Data: []byte(body), Header: header})
	require.NoError(q.t, err)
}

// awaitSample waits for a consumer metric whose labels and value match the regular expressions.
func awaitSample(t *testing.T, h http.Handler, name, label, value string) {
	t.Helper()
	sample := regexp.MustCompile(`(?m)^txidem_consumer_` + name + `{.*"` + label + `".*} ` + value + `$`)
	await.Until(t, sample.String(), func() bool { return sample.MatchString(scrape(h)) })
}

func TestConsumerMetrics(t *testing.T) {
	t.Parallel()
	telemetry, metrics := scraped(t)
	q := newShop(t, telemetry).consume(telemetry)
	for cause, body := range map[string]string{
		"undecodable": "<xml/>", "permanent": `{"id":"permanent"}`, "exhausted": `{"id":"failing"}`,
	} {
		awaitSample(t, metrics, "dead_letters_total", cause, "0")
		q.publish(body, nil)
		awaitSample(t, metrics, "dead_letters_total", cause, "1")
	}
	q.publish(`{"id":"outage"}`, nil)
	awaitSample(t, metrics, "paused", "unavailable", "1")
	q.recovered.Store(true)
	awaitSample(t, metrics, "paused", "unavailable", "0")
	awaitSample(t, metrics, "retries_total", "nats", "1")
	requireDocumented(t, metrics)
}

func TestPausedCountsEachConsumerOnce(t *testing.T) {
	t.Parallel()
	telemetry, metrics := scraped(t)
	a, b := &txidem.ConsumerInfo{Source: "orders"}, &txidem.ConsumerInfo{Source: "orders"}
	for _, e := range []txidem.ConsumerEvent{
		{Consumer: a, Kind: txidem.ConsumerPaused, Cause: txidem.CauseBroker},
		{Consumer: a, Kind: txidem.ConsumerPaused, Cause: txidem.CauseHandler},
		{Consumer: b, Kind: txidem.ConsumerPaused, Cause: txidem.CauseHandler},
		{Consumer: b, Kind: txidem.ConsumerStopped},
		{Consumer: b, Kind: txidem.ConsumerResumed},
	} {
		telemetry.ObserveConsumer(t.Context(), e)
	}
	awaitSample(t, metrics, "paused", "broker", "0")
	awaitSample(t, metrics, "paused", "handler", "1")
}

func TestAdapterLinksToTheProducer(t *testing.T) {
	t.Parallel()
	p := newTraced(t)
	q := newShop(t, p.telemetry).consume(p.telemetry)
	q.publish(`{"id":"a"}`, nats.Header{"Traceparent": {p.send()["traceparent"]}})
	q.publish(`{"Type":"Notification","TopicArn":"arn","Message":"{\"id\":\"b\"}",
		"MessageAttributes":{"traceparent":{"Type":"String","Value":"`+p.send()["traceparent"]+`"}}}`, nil)
	await.Until(t, "both messages", func() bool { return q.handled.Load() == 2 })
	const linked = `send charges
  process charges  (txidem.outcome=processed, linked to: send charges)
    claim
    handler
    commit
`
	require.Equal(t, linked+linked, tree(p.spans()))
}
