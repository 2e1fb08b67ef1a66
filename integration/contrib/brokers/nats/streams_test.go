package test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
)

// startUp returns the log and the result of a consumer that dead-letters one message, if it passes its checks.
func (q *queue) startUp() (string, error) {
	q.t.Helper()
	q.publish("{}")
	w := q.work(q.js, refuse)
	await.Until(q.t, "an error or a delivery", func() bool { return len(w.ended) > 0 || q.deliveries() > 0 })
	if len(w.ended) > 0 {
		return w.logged(), w.result()
	}
	q.settled()
	require.Len(q.t, q.letters(), 1)
	return w.logged(), nil
}

// needVersion skips a test of a setting that the server does not have.
func (q *queue) needVersion(minor int) {
	q.t.Helper()
	var have int
	_, err := fmt.Sscanf(q.js.Conn().ConnectedServerVersion(), "2.%d", &have)
	require.NoError(q.t, err)
	if have < minor {
		q.t.Skipf("needs a newer NATS server: 2.%d", minor)
	}
}

func TestStreamSettings(t *testing.T) {
	t.Parallel()
	type (
		stream = jetstream.StreamConfig
		reader = jetstream.ConsumerConfig
	)
	interest, memory := stream{Retention: jetstream.InterestPolicy}, stream{Storage: jetstream.MemoryStorage}
	transformed := interest
	transformed.SubjectTransform = &jetstream.SubjectTransformConfig{Source: "dead.*", Destination: "dead.eu.{{wildcard(1)}}"}
	durable := func(filters ...string) *reader { return &reader{Durable: "reader", FilterSubjects: filters} }
	for name, c := range map[string]struct {
		source, dead     stream
		reader           *reader
		since            int
		rejected, warned string
	}{
		"defaults":                     {},
		"work queue":                   {dead: stream{Retention: jetstream.WorkQueuePolicy}},
		"interest":                     {dead: interest, rejected: "InterestPolicy"},
		"interest, reader":             {dead: interest, reader: durable()},
		"interest, matching filter":    {dead: interest, reader: durable("dead.a.b", "dead.*")},
		"interest, other filter":       {dead: interest, reader: durable("dead.charges.>"), rejected: "InterestPolicy"},
		"interest, ephemeral reader":   {dead: interest, reader: &reader{}, rejected: "InterestPolicy"},
		"transform away from a filter": {dead: transformed, reader: durable("dead.charges"), rejected: "InterestPolicy"},
		"transform into a filter":      {dead: transformed, reader: durable("dead.eu.>")},
		"per subject":                  {dead: stream{MaxMsgsPerSubject: 1, Discard: jetstream.DiscardNew}, rejected: "MaxMsgsPerSubject 1"},
		"discard new":                  {dead: stream{MaxMsgs: 9, MaxMsgsPerSubject: 1, Discard: jetstream.DiscardNew, DiscardNewPerSubject: true}},
		"count":                        {dead: stream{MaxMsgs: 9}, rejected: "DiscardOld"},
		"bytes":                        {dead: stream{MaxBytes: 1 << 24}, rejected: "DiscardOld"},
		"size":                         {dead: stream{MaxMsgSize: 1024}, rejected: "MaxMsgSize 1024"},
		"max_payload":                  {dead: stream{MaxMsgSize: 1 << 20}},
		"short age":                    {dead: stream{MaxAge: time.Minute}, rejected: "MaxAge 1m"},
		"long age":                     {dead: stream{MaxAge: 72 * time.Hour}, warned: "MaxAge 72h"},
		"no ack":                       {dead: stream{NoAck: true}, rejected: "NoAck"},
		"memory":                       {dead: memory, rejected: "MemoryStorage"},
		"both memory":                  {source: memory, dead: memory},
		"counter":                      {dead: stream{AllowMsgCounter: true}, since: 12, rejected: "AllowMsgCounter"},
		"async":                        {dead: stream{PersistMode: jetstream.AsyncPersistMode}, since: 12, rejected: "AsyncPersistMode"},
		"source limit":                 {source: stream{MaxMsgs: 9}, warned: "waiting for a retry"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newQueue(t, reader{})
			q.needVersion(c.since)
			q.replaceSource(c.source)
			q.replaceDead(c.dead)
			if c.reader != nil {
				_, err := q.js.CreateConsumer(t.Context(), "DEAD", *c.reader)
				require.NoError(t, err)
			}
			log, err := q.startUp()
			if c.rejected != "" {
				require.ErrorContains(t, err, c.rejected)
				return
			}
			require.NoError(t, err)
			require.Contains(t, log, c.warned)
			require.Equal(t, c.warned != "", strings.Contains(log, "level=WARN"), log)
		})
	}
}

func TestSealedDeadLetterStream(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{})
	_, err := q.js.UpdateStream(t.Context(), jetstream.StreamConfig{Name: "DEAD", Subjects: []string{"dead.>"}, Sealed: true})
	require.NoError(t, err)
	_, err = q.startUp()
	require.ErrorContains(t, err, "Sealed")
}

// A full stream delays the dead letter, but neither other messages nor shutdown.
func TestFullDeadLetterStream(t *testing.T) {
	t.Parallel()
	q := newQueue(t, jetstream.ConsumerConfig{})
	q.replaceDead(jetstream.StreamConfig{MaxMsgs: 1, Discard: jetstream.DiscardNew})
	for _, body := range []string{"bad", "bad", "good", "good"} {
		q.publish(body)
	}
	w := q.work(q.js, refuseBad)
	w.awaitLog("maximum messages exceeded")
	q.awaitHeld(1)
	require.NoError(t, w.stop())

	_, err := q.js.UpdateStream(t.Context(), jetstream.StreamConfig{Name: "DEAD", Subjects: []string{"dead.>"}})
	require.NoError(t, err)
	q.work(q.js, refuseBad)
	q.settled()
	require.Len(t, q.letters(), 2)
}
