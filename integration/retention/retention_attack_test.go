package retention

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// An infinite time, by which an operator has a record expire at once, or never.
func TestInfiniteTimes(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	w.Exec(`UPDATE txidem_messages SET processed_at = '-infinity'`)
	_, err := w.Process("m")
	t.Log(err)
	require.NoError(t, err)
}

// No delivery ends in another way because of a sweep. The id is used again, a day after its record has expired.
func TestSweepDoesNotChangeTheOutcome(t *testing.T) {
	t.Parallel()
	fixture.ForEachEntryPoint(t, func(t *testing.T, deliver fixture.EntryPoint) {
		w := fixture.New(t, fixture.Expiring, fixture.MadeAt(time.Now()))
		for _, id := range []string{"swept", "not swept"} {
			w.Exec(`INSERT INTO txidem_messages VALUES ($1::text, $2::text, now() - interval '1 day')`, id, fixture.Consumer)
			if id == "swept" {
				_, err := w.Guard.Sweep(t.Context(), fixture.QuickSweep)
				require.NoError(t, err)
			}
			o, err := deliver(t.Context(), w.Guard, w.Pool, id)
			require.NoError(t, err)
			require.Equal(t, txidem.Processed.String(), o.String(), id)
		}
	})
}

// The same without the time of the message.
func TestReusedIDWithoutTime(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring)
	w.Exec(`INSERT INTO txidem_messages VALUES ('m', $1::text, now() - interval '1 day')`, fixture.Consumer)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
}

// A transaction of the caller's may be older than the message.
func TestClaimTxInAnOldTransaction(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring)
	tx := w.Begin()
	var late time.Time
	// 2 s stand for the age of the transaction: the message is 4 min 59 s ahead of the clock, where 5 min are allowed.
	w.WaitFor(`SELECT xact_start < now() - interval '2 seconds' FROM pg_stat_activity WHERE pid = $1`, tx.Conn().PgConn().PID())
	require.NoError(t, tx.QueryRow(t.Context(), `SELECT clock_timestamp()`).Scan(&late))
	outcome, err := w.Guard.ClaimTx(t.Context(), tx, "m", txidem.WithMessageTime(late.Add(5*time.Minute-time.Second)))
	require.NoError(t, err)
	require.Equal(t, txidem.Claimed, outcome)
}

// Guards with different configurations share the records.
func TestMixedConfigs(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(10))
	at := time.Now().Add(-fixture.Retention / 2)
	guards := []*txidem.Guard{
		w.Guard,
		fixture.NewGuard(t, w.Pool, &txidem.Config{Consumer: fixture.Consumer, Retention: fixture.Retention}),
		fixture.NewGuard(t, w.Pool, &txidem.Config{
			Consumer: fixture.Consumer, Retention: fixture.Retention, MessageTime: func(string) (time.Time, bool) { return at, true },
		}),
		fixture.NewGuard(t, w.Pool, &txidem.Config{
			Consumer: fixture.Consumer, Retention: fixture.Retention / 4, RunTooOld: true, MessageTime: func(string) (time.Time, bool) { return at, true },
		}),
	}
	for n := range 40 {
		for name, deliver := range fixture.EntryPoints {
			id := fmt.Sprint(name, n)
			counts := fixture.DeliverConcurrently(t, 8, func(i int) (txidem.Outcome, error) {
				return deliver(t.Context(), guards[i%4], w.Pool, id)
			})
			require.Equal(t, map[txidem.Outcome]int{txidem.Processed: 1, txidem.Duplicate: 7}, counts, name)
		}
	}
	require.Equal(t, 40*len(fixture.EntryPoints), w.Count(`SELECT count(*) FROM biz`))
}

// A constraint on the plain table has nothing to do with partitions.
func TestConstraintOnPlainTable(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	w.Exec(`ALTER TABLE txidem_messages ADD CHECK (message_id <> 'm')`)
	_, err := w.Process("m")
	t.Log(err)
	require.NotErrorIs(t, err, txidem.ErrNoPartition)
}

// A claim reads the clock when it begins, and may wait after that. A sweep leaves it the record of a message that was in time
// by then, also where the producer's clock was ahead by all that is allowed.
func TestClaimThatWaitsWhileItsRecordExpires(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, keepAnHour, fixture.InFlightWait(10*time.Second))
	require.NoError(t, w.Guard.Check(t.Context())) // finds the horizon table, so that the first claim reaches the INSERT
	recorded(w, "m", 1, "1 hour 4 minutes 57 seconds")
	var inTimeUntil time.Time
	require.NoError(t, w.Pool.QueryRow(t.Context(),
		`SELECT processed_at + interval '1 hour 5 minutes' FROM txidem_messages`).Scan(&inTimeUntil))
	w.Exec(`CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS
		'BEGIN PERFORM pg_advisory_xact_lock(4711); RETURN NEW; END'`)
	w.Exec(`CREATE TRIGGER wait BEFORE INSERT ON txidem_messages FOR EACH ROW EXECUTE FUNCTION wait()`)
	gate, err := w.Pool.Begin(t.Context())
	require.NoError(t, err)
	_, err = gate.Exec(t.Context(), `SELECT pg_advisory_xact_lock(4711)`)
	require.NoError(t, err)

	done := make(chan error, 1)
	go func() {
		_, err := w.Guard.Process(t.Context(), "m1", w.OK, txidem.WithMessageTime(inTimeUntil.Add(-time.Hour)))
		done <- err
	}()
	w.WaitForLockWaiters(1)
	w.WaitFor(`SELECT now() > $1::timestamptz`, inTimeUntil)
	_, err = w.Guard.Sweep(t.Context(), fixture.QuickSweep)
	require.NoError(t, err)
	require.NoError(t, gate.Rollback(t.Context()))
	require.ErrorIs(t, <-done, txidem.ErrTooOld)
	w.RequireCalls(0)
}
