package retention

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

func runTooOld(c *txidem.Config) { c.RunTooOld = true }

// A message from before the retention is refused, since its record may have expired, and so is one from the future.
func TestMessageOutsideTheRetention(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		made time.Time
		want error
	}{
		"too old":       {time.Now().Add(-fixture.Retention - time.Minute), txidem.ErrTooOld},
		"of year 1":     {time.Date(1, 3, 1, 0, 0, 0, 0, time.UTC), txidem.ErrTooOld},
		"of year -5000": {time.Date(-5000, 3, 1, 0, 0, 0, 0, time.UTC), txidem.ErrTooOld},
		"from future":   {time.Now().Add(time.Hour), txidem.ErrFromFuture},
		"of year 9999":  {time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC), txidem.ErrFromFuture},
		"of year 99999": {time.Date(99999, 1, 1, 0, 0, 0, 0, time.UTC), txidem.ErrFromFuture},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
				w := fixture.New(t, fixture.Expiring, fixture.MadeAt(tc.made), mode)
				for door, deliver := range fixture.EntryPoints {
					_, err := deliver(t.Context(), w.Guard, w.Pool, door)
					require.ErrorIs(t, err, tc.want, door)
					require.False(t, txidem.Retryable(err))
					require.Equal(t, txidem.Park, txidem.Settle(err, 1).Action)
				}
				_, err := w.Guard.Seen(t.Context(), "m")
				require.ErrorIs(t, err, tc.want)
				w.RequireEffects(0)
			})
		})
	}
}

// As long as there is a record of a message, it is a duplicate, however old it is.
func TestOldMessageWithARecord(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring, fixture.MadeAt(time.Now().Add(-fixture.Retention/2)))
	late := fixture.NewGuard(t, w.Pool, &txidem.Config{
		Consumer: fixture.Consumer, Retention: fixture.Retention,
		MessageTime: func(string) (time.Time, bool) { return time.Now().Add(-2 * fixture.Retention), true },
	})
	for door, deliver := range fixture.EntryPoints {
		outcome, err := deliver(t.Context(), w.Guard, w.Pool, door)
		require.NoError(t, err)
		require.Equal(t, txidem.Processed, outcome)
		outcome, err = deliver(t.Context(), late, w.Pool, door)
		require.NoError(t, err)
		require.Equal(t, txidem.Duplicate, outcome, door)
	}
	w.RequireEffects(len(fixture.EntryPoints))
}

// A producer whose clock is a little ahead makes messages that stay within the retention for longer than their records.
func TestRecordExpiresBeforeItsMessage(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring, fixture.MadeAt(time.Now().Add(3*time.Minute)))
	for door, deliver := range fixture.EntryPoints {
		_, err := deliver(t.Context(), w.Guard, w.Pool, door)
		require.NoError(t, err)
	}
	w.Age(fixture.Retention + time.Minute)
	later := fixture.NewGuard(t, w.Pool, &txidem.Config{
		Consumer: fixture.Consumer, Retention: fixture.Retention,
		MessageTime: func(string) (time.Time, bool) { return time.Now().Add(2*time.Minute - fixture.Retention), true },
	})
	for door, deliver := range fixture.EntryPoints {
		outcome, err := deliver(t.Context(), later, w.Pool, door)
		require.NoError(t, err)
		require.Equal(t, txidem.Duplicate, outcome, door)
	}
	seen, err := later.Seen(t.Context(), "Process")
	require.NoError(t, err)
	require.True(t, seen)
	w.RequireEffects(len(fixture.EntryPoints))
}

// With RunTooOld an old message is processed, once while its new record lasts, and the observer is told.
func TestRunTooOld(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring, runTooOld, fixture.MadeAt(time.Now().Add(-2*fixture.Retention)))
	for range 2 { // without a record, and with one that has expired
		for door, deliver := range fixture.EntryPoints {
			for _, want := range []txidem.Outcome{txidem.Processed, txidem.Duplicate} {
				outcome, err := deliver(t.Context(), w.Guard, w.Pool, door)
				require.NoError(t, err, door)
				require.Equal(t, want, outcome, door)
			}
		}
		w.Age(2 * fixture.Retention)
	}
	for _, e := range w.Events.List() {
		require.Equal(t, e.Outcome != txidem.Duplicate, e.TooOld, "%+v", e)
	}
	require.Equal(t, 2*len(fixture.EntryPoints), w.Count(`SELECT count(*) FROM biz`))
}

// stamped is a message that says when it was made.
type stamped struct {
	id   string
	made time.Time
}

func (s stamped) ID() string { return s.id }

func (s stamped) Made() time.Time { return s.made }

func insertStamped(ctx context.Context, tx pgx.Tx, fresh []stamped) error {
	return fixture.InsertRows(ctx, tx, make([]int, len(fresh)))
}

// In a batch each message has its own time, or none.
func TestTimesInABatch(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring)
	now := time.Now()
	handle := txidem.WrapBatch(w.Guard, stamped.ID, insertStamped, txidem.TimeOf(stamped.Made))
	for _, want := range [][]txidem.Outcome{
		{txidem.Processed, 0, txidem.Processed, 0, txidem.Unguarded},
		{txidem.Duplicate, 0, txidem.Duplicate, 0, txidem.Unguarded},
	} {
		results := handle(t.Context(), []stamped{
			{"b", now},
			{"c", now.Add(-2 * fixture.Retention)},
			{"a", time.Time{}},
			{"d", now.Add(fixture.Retention)},
			{"", now.Add(-2 * fixture.Retention)},
		})
		for i, r := range results {
			require.Equal(t, want[i], r.Outcome, "%+v", r)
		}
		require.ErrorIs(t, results[1].Err, txidem.ErrTooOld)
		require.ErrorIs(t, results[3].Err, txidem.ErrFromFuture)
	}
	w.DB.Invariant(t)
}
