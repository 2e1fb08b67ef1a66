package test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	example "github.com/txidem/txidem-go/integration/contrib/brokers/examples/sarama"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/background"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

// These are the tests of ../examples/sarama. They are here to share the broker.

type saramaHandler = func(context.Context, *sarama.ConsumerMessage) error

func (q *topic) runSarama(ctx context.Context, giveUpAfter int, handle saramaHandler) error {
	config := example.NewConfig()
	config.Consumer.Offsets.AutoCommit.Interval = 100 * time.Millisecond
	config.Consumer.MaxWaitTime = 100 * time.Millisecond
	config.Metadata.Retry.Backoff = 100 * time.Millisecond
	client, err := sarama.NewClient([]string{q.address}, config)
	if err != nil {
		return err
	}
	c := example.Consumer{Group: q.name, Topic: q.name, DeadLetter: q.dead, GiveUpAfter: giveUpAfter, Handle: handle}
	return errors.Join(c.Run(ctx, client), client.Close())
}

func (q *topic) startSarama(giveUpAfter int, handle saramaHandler) (stop func() error) {
	return background.Run(q.t, func(ctx context.Context) error { return q.runSarama(ctx, giveUpAfter, handle) })
}

// saramaCharges takes the value as the id, and counts its calls.
func saramaCharges(l *ledger, calls *atomic.Int32) saramaHandler {
	id := func(m *sarama.ConsumerMessage) string { return string(m.Value) }
	return txidem.Wrap(l.guard, id, func(ctx context.Context, tx pgx.Tx, m *sarama.ConsumerMessage) error {
		defer calls.Add(1)
		switch id(m) {
		case "refused":
			return refuse(ctx, nil)
		case "failing":
			return errors.New(strings.Repeat("declined", 100))
		case "misuse":
			return tx.Commit(ctx)
		default:
			return charge(ctx, tx, id(m))
		}
	})
}

func TestSaramaSettles(t *testing.T) {
	t.Parallel()
	q, l := newTopic(t, 1), newLedger(t)
	q.transact(q.newClient(kgo.TransactionalID(q.name)), "aborted", kgo.TryAbort)
	await.Until(t, "the abort marker", func() bool { return q.end(q.name) == 2 })
	q.produce(&kgo.Record{
		Topic: q.name, Key: []byte("acme"), Value: []byte("refused"),
		Headers: []kgo.RecordHeader{{Key: "Tenant", Value: []byte("north")}},
	})
	q.publish(0, "a", "failing", "a", "b")
	var calls atomic.Int32
	stop := q.startSarama(2, saramaCharges(l, &calls))
	q.awaitCommitted(0, 7)
	require.NoError(t, stop())
	l.requireOnce(2)
	require.EqualValues(t, 5, calls.Load())
	letters := q.letters()
	require.Len(t, letters, 2)
	require.Equal(t, "acme", string(letters[0].Key))
	require.Equal(t, map[string]string{"Tenant": "north", kafkatx.HeaderError: "no such account"}, headers(letters[0]))
	require.Equal(t, "failing", string(letters[1].Value))
	require.Len(t, headers(letters[1])[kafkatx.HeaderError], 400)
}

// A system failure does not count, and a shutdown during it commits nothing.
func TestSaramaSystemFailure(t *testing.T) {
	t.Parallel()
	q, l := newTopic(t, 1), newLedger(t)
	q.publish(0, "a", "b")
	_, err := l.pool.Exec(t.Context(), `ALTER TABLE charges RENAME TO hidden`)
	require.NoError(t, err)
	var before, after atomic.Int32
	stop := q.startSarama(1, saramaCharges(l, &before))
	await.Until(t, "a retry", func() bool { return before.Load() >= 2 })
	require.NoError(t, stop())
	require.Zero(t, q.committed(0))

	q.startSarama(1, saramaCharges(l, &after))
	await.Until(t, "a failure", func() bool { return after.Load() > 0 })
	_, err = l.pool.Exec(t.Context(), `ALTER TABLE hidden RENAME TO charges`)
	require.NoError(t, err)
	q.awaitCommitted(0, 2)
	l.requireOnce(2)
	require.Empty(t, q.letters())
}

func TestSaramaInFlight(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.publish(0, "a")
	var calls atomic.Int32
	q.startSarama(1, func(context.Context, *sarama.ConsumerMessage) error {
		if calls.Add(1) == 1 {
			return txidem.ErrInFlight
		}
		return nil
	})
	q.awaitCommitted(0, 1)
	require.EqualValues(t, 2, calls.Load())
	require.Empty(t, q.letters())
}

func TestSaramaBadRelease(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.publish(0, "misuse", "misuse")
	require.ErrorIs(t, q.runSarama(t.Context(), 0, saramaCharges(newLedger(t), new(atomic.Int32))), txidem.ErrMisuse)
	require.Len(t, q.letters(), 1)
	require.Equal(t, 1, q.committed(0))
}

func TestSaramaUnstoredDeadLetter(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.recreate(q.dead, "max.message.bytes=64")
	q.publish(0, "a", "refused", "b")
	var calls atomic.Int32
	stop := q.startSarama(0, saramaCharges(newLedger(t), &calls))
	await.Until(t, "the failure", func() bool { return calls.Load() >= 2 })
	require.NoError(t, stop())
	require.Equal(t, 1, q.committed(0))
}

func TestSaramaMissingTopic(t *testing.T) {
	t.Parallel()
	q := newTopic(t, 1)
	q.name = "misspelt"
	require.ErrorIs(t, q.runSarama(t.Context(), 0, nil), sarama.ErrUnknownTopicOrPartition)
}
