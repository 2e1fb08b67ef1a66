package test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	kafkatx "github.com/txidem/txidem-go/contrib/kafka"
	"github.com/txidem/txidem-go/integration/harness/await"
)

func (q *topic) transact(producer *kgo.Client, value string, end kgo.TransactionEndTry) {
	q.t.Helper()
	require.NoError(q.t, producer.BeginTransaction())
	require.NoError(q.t, producer.ProduceSync(q.t.Context(), &kgo.Record{Topic: q.name, Value: []byte(value)}).FirstErr())
	require.NoError(q.t, producer.EndTransaction(q.t.Context(), end))
}

func TestAbortedRecords(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		opts []kgo.Opt
		want []string
	}{
		"default":         {nil, []string{"5", "last"}},
		"ReadUncommitted": {[]kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadUncommitted())}, []string{"999", "5", "last"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := newTopic(t, 1)
			producer := q.newClient(kgo.TransactionalID(q.name))
			q.transact(producer, "999", kgo.TryAbort)
			q.transact(producer, "5", kgo.TryCommit)
			q.publish(0, "last")
			var j journal
			q.consume(j.handle, kafkatx.Config{}, c.opts...)
			await.Until(t, "the last record", func() bool { return slices.Contains(j.of(0), "last") })
			require.Equal(t, c.want, j.of(0))
		})
	}
}

// The lag reaches zero behind commit and abort markers, which the handler never sees.
func TestTransactionMarkers(t *testing.T) {
	t.Parallel()
	eachProtocol(t, 1, func(q *topic) {
		var j journal
		q.consume(j.handle, kafkatx.Config{})
		producer := q.newClient(kgo.TransactionalID(q.name))
		q.transact(producer, "a", kgo.TryCommit)
		q.awaitCommitted(0, 2)
		q.transact(producer, "b", kgo.TryAbort)
		q.awaitCommitted(0, 4)
		require.Equal(q.t, []string{"a"}, j.of(0))
	})
}
