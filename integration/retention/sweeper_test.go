package retention

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// A sweeper begins at once, tells about each sweep, survives errors, and goes on where it has stopped, until its context
// ends.
func TestRunSweeper(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, keepAnHour)
	recorded(w, "old", 20_000, "2 hours")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var told []swept
	err := w.Guard.RunSweeper(ctx, time.Millisecond, txidem.SweepOptions{
		MaxTime: time.Nanosecond,
		Report: func(result txidem.SweepResult, err error) {
			told = append(told, swept{result, err})
			switch {
			case len(told) == 1:
				w.Exec(`ALTER TABLE txidem_messages RENAME TO away`)
			case err != nil:
				w.Exec(`ALTER TABLE away RENAME TO txidem_messages`)
			case records(w) == 0:
				cancel()
			}
		},
	})
	require.Equal(t, context.Canceled, err)
	require.Greater(t, len(told), 3)
	require.NoError(t, told[0].err)
	require.ErrorIs(t, told[1].err, txidem.ErrNoTable)
	require.Positive(t, told[0].result.Next)
	require.Equal(t, txidem.SweepResult{Next: told[0].result.Next}, told[1].result)
	deleted := 0
	for i, s := range told {
		require.Equal(t, i == 1, s.err != nil, "%v", s.err)
		deleted += int(s.result.Deleted)
	}
	require.Equal(t, 20_000, deleted)
	w.DB.Invariant(t)
}

// What eight sweepers report adds up to what is gone, while deliveries go on.
func TestEightSweepers(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, keepAnHour, fixture.Conns(12))
	recorded(w, "old", 50_000, "2 hours")
	recorded(w, "live", 1000, "1 minute")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var deleted, busy atomic.Int64
	var sweepers sync.WaitGroup
	for range 8 {
		sweepers.Go(func() {
			_ = w.Guard.RunSweeper(ctx, time.Millisecond, txidem.SweepOptions{
				Pause: 5 * time.Millisecond,
				Report: func(result txidem.SweepResult, err error) {
					deleted.Add(result.Deleted)
					if result.Busy {
						busy.Add(1)
					}
					if err != nil && ctx.Err() == nil || result.Unconfirmed > 0 {
						t.Errorf("%+v, %v", result, err)
					}
				},
			})
		})
	}
	for _, id := range fixture.Numbered("m%d", 100) {
		w.RequireOutcome(txidem.Processed, id, w.OK)
	}
	w.WaitFor(`SELECT NOT EXISTS (SELECT FROM txidem_messages WHERE message_id LIKE 'old%')`)
	cancel()
	sweepers.Wait()
	require.Equal(t, int64(50_000), deleted.Load())
	require.Positive(t, busy.Load())
	require.Equal(t, 1100, records(w))
	w.DB.Invariant(t)
}
