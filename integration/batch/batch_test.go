package batch

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

func TestBatch(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.RequireOutcome(txidem.Processed, "b", w.OK)
	require.Equal(t, []string{"processed", "duplicate", "processed", "duplicate", "unguarded", "duplicate", "unguarded"},
		w.DeliverBatch(w.InsertAll, []string{"c", "b", "a", "b", "", "c", ""}))
	require.Equal(t, 5, w.Count(`SELECT count(*) FROM biz`))
	require.Equal(t, 3, w.Count(`SELECT count(*) FROM txidem_messages`))
	require.Equal(t, []string{"duplicate", "duplicate"}, w.DeliverBatch(w.InsertAll, []string{"c", "a"}))
	require.Empty(t, w.DeliverBatch(w.InsertAll, nil))
	w.RequireCalls(2)
	w.DB.Invariant(t)
}

func TestBatchWithFailingMessages(t *testing.T) {
	t.Parallel()
	for name, opts := range map[string][]txidem.BatchOption{"halves": nil, "savepoints": {txidem.WithSavepoints()}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			var msgs, want []string
			for i := range 37 {
				msgs = append(msgs, fmt.Sprintf("m%02d", 36-i))
				want = append(want, "processed")
			}
			want[3], want[20], want[21] = "poison: m33", "poison: m16", "poison: m15"
			msgs, want = append(msgs, "m16", "a\x00", "m01"), append(want, "poison: m16",
				`txidem: invalid message id: id "a\x00" contains a NUL byte, which PostgreSQL text cannot hold: `+
					`fix the producer, or dead-letter the message`, "duplicate")
			require.Equal(t, want, w.DeliverBatch(w.Poisoned("m33", "m16", "m15"), msgs, opts...))
			w.RequireEffects(34)
			require.Equal(t, []string{"processed"}, w.DeliverBatch(w.InsertAll, []string{"m33"}), "its id is free")
		})
	}
}

// The observer is told how often the handler was called with a message, also where it was not called with all that were
// claimed with it.
func TestAttemptsInABatch(t *testing.T) {
	t.Parallel()
	for name, opts := range map[string][]txidem.BatchOption{"halves": nil, "savepoints": {txidem.WithSavepoints()}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			calls := map[string]int{}
			w.DeliverBatch(func(ctx context.Context, tx pgx.Tx, fresh []string) error {
				for _, id := range fresh {
					calls[id]++
				}
				if calls["b"] == 2 && len(fresh) == 1 && fresh[0] == "b" {
					return fixture.Raise(ctx, tx, "40001") // the messages after it are not run in this attempt
				}
				return w.Poisoned("c")(ctx, tx, fresh)
			}, []string{"a", "b", "c", "d"}, opts...)
			for _, e := range w.Events.List() {
				require.Equal(t, calls[e.ID], e.Attempts, e.ID)
			}
			w.RequireEffects(3)
		})
	}
}

// A copy in flight costs the others one wait, and only its message ErrInFlight.
func TestBatchWithACopyInFlight(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.InFlightWait(100*time.Millisecond))
	held := w.Hold(w.Guard, "c")
	var results []txidem.Result
	pending := []string{"a", "b", "c", "d", "e"}
	await.Until(t, "a response to every claim", func() bool {
		delivered := txidem.WrapBatch(w.Guard, fixture.Itself, w.InsertAll)(t.Context(), pending)
		pending = nil
		for _, r := range delivered {
			if fixture.ClaimTimedOut(r.Err) {
				pending = append(pending, r.ID)
			} else {
				results = append(results, r)
			}
		}
		return len(pending) == 0
	})
	for _, r := range results {
		if r.ID == "c" {
			require.ErrorIs(t, r.Err, txidem.ErrInFlight)
			require.ErrorContains(t, r.Err, `id "c"`)
			continue
		}
		require.NoError(t, r.Err, r.ID)
		require.Equal(t, txidem.Processed, r.Outcome)
	}
	held.End(nil)
	require.NoError(t, held.Err)
	w.RequireEffects(5)
}

// Two workers get the same messages in opposite order.
func TestBatchesInOppositeOrder(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	msgs := fixture.Numbered("m%02d", 50)
	back := slices.Clone(msgs)
	slices.Reverse(back)
	done := make(chan []txidem.Result)
	for _, order := range [][]string{msgs, back} {
		go func() { done <- txidem.WrapBatch(w.Guard, fixture.Itself, w.InsertAll)(t.Context(), order) }()
	}
	for _, r := range append(<-done, <-done...) {
		require.NoError(t, r.Err)
	}
	w.RequireEffects(50)
}

// A large batch is one transaction, and its memory is a small multiple of its ids'. The test is not parallel: what the
// whole process allocates is counted.
func TestLargeBatch(t *testing.T) {
	w := fixture.New(t, func(c *txidem.Config) { c.Observer = nil })
	msgs := fixture.Numbered("%036d", 100_000)
	deliver := txidem.WrapBatch(w.Guard, fixture.Itself, w.InsertAll)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	results := deliver(t.Context(), msgs)
	runtime.ReadMemStats(&after)
	for _, r := range results {
		require.NoError(t, r.Err)
	}
	w.RequireCalls(1)
	w.RequireEffects(len(msgs))
	perMessage := (after.TotalAlloc - before.TotalAlloc) / uint64(len(msgs))
	t.Logf("%d bytes allocated for each message", perMessage)
	require.Less(t, perMessage, uint64(2000), "bytes for each message")
}

// One failing message of n is found in about 2·log2(n) transactions.
func TestOneFailingMessageIsFoundByHalving(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	msgs := fixture.Numbered("m%04d", 1024)
	for i, outcome := range w.DeliverBatch(w.Poisoned("m0700"), msgs) {
		if i == 700 {
			require.Equal(t, "poison: m0700", outcome)
			continue
		}
		require.Equal(t, "processed", outcome)
	}
	w.RequireCalls(1 + 2*10)
	w.RequireEffects(1023)
}
