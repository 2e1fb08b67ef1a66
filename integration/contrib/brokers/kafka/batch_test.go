package test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/kafkaserver"
	"github.com/txidem/txidem-go/txidem"
)

// Messages of which one fails at first, and one is refused.
const (
	messages = 2000
	copies   = 600
	failing  = "70"
	refused  = "700"
)

// charging is a handler of batches. A message is its own id.
func charging(l *ledger) kafkatx.BatchHandler {
	var failed atomic.Bool
	id := func(m int) string { return strconv.Itoa(m) }
	return kafkatx.JSONBatch(txidem.WrapBatch(l.guard, id, func(ctx context.Context, tx pgx.Tx, fresh []int) error {
		ids := make([]string, len(fresh))
		for i, m := range fresh {
			ids[i] = id(m)
		}
		switch {
		case slices.Contains(ids, failing) && failed.CompareAndSwap(false, true):
			return errors.New("the first time")
		case slices.Contains(ids, refused):
			return txidem.Permanent(errors.New("no such account"))
		default:
			return charge(ctx, tx, ids...)
		}
	}))
}

// Batches of txidem.WrapBatch have each effect once, and all offsets are committed in the end: with copies in other
// partitions, a consumer that ends, and a broker that is killed.
func TestWrapBatch(t *testing.T) {
	t.Parallel()
	const partitions = 4
	server := kafkaserver.Start(t)
	q, l := newTopicAt(t, server.Address(), partitions), newLedger(t)
	values := numbers(messages)
	for partition := range int32(partitions) {
		q.publish(partition, values[partition*messages/partitions:(partition+1)*messages/partitions]...)
		q.publish(partition, values[:copies/partitions]...)
	}
	began := time.Now()
	handle := charging(l)
	first := q.consumeBatches(handle, kafkatx.Config{Concurrency: 2})
	second := q.consumeBatches(handle, kafkatx.Config{Concurrency: 2})
	await.Until(t, "some effects", func() bool { all, _ := l.count(); return all > messages/4 })
	server.Kill()
	server.Restart()
	require.NoError(t, first())
	for partition := range int32(partitions) {
		q.awaitCommitted(partition, (messages+copies)/partitions)
	}
	t.Logf("%d messages and %d copies in %s", messages, copies, time.Since(began))
	require.NoError(t, second())
	l.requireOnce(messages - 1)
	letters := q.letters()
	require.NotEmpty(t, letters)
	for _, letter := range letters { // more than one if the offset was not committed when the broker was killed
		require.Equal(t, refused, string(letter.Value))
	}
}
