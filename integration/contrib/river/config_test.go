package river

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/rivertype"
	"github.com/stretchr/testify/require"

	rivertx "github.com/txidem/txidem-go/contrib/river"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/txidem"
)

func TestHealthFollowsAnOutage(t *testing.T) {
	t.Parallel()
	var health txidem.Health
	var recovered atomic.Bool
	s := open(t, testdb.New(t), &ledger{
		policy: &rivertx.Config{Health: &health, Backoff: txidem.Backoff{Max: time.Millisecond}},
		then: func(context.Context, *river.Job[Charge]) error {
			if recovered.Load() {
				return nil
			}
			return txidem.Unavailable(io.EOF)
		},
	})
	require.NoError(t, health.Err())
	s.insertSingleAttempt("a", 1)
	s.next(river.EventKindJobSnoozed)
	require.ErrorIs(t, health.Err(), io.EOF)
	recovered.Store(true)
	require.Empty(t, s.next(river.EventKindJobCompleted).Errors)
	require.NoError(t, health.Err())
}

// River loses the database too, and can store the snooze only afterwards.
func TestDatabaseOutageDuringAJob(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	db := testdb.New(t)
	admin, err := pgx.Connect(t.Context(), db.Server().DSN())
	require.NoError(t, err)
	defer admin.Close(t.Context())
	exec := func(sql string) {
		_, err := admin.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	var health txidem.Health
	var running atomic.Bool
	down, cut := context.WithCancel(t.Context())
	defer cut()
	s := open(t, db, &ledger{policy: &rivertx.Config{Health: &health}, then: func(context.Context, *river.Job[Charge]) error {
		running.Store(true)
		<-down.Done()
		return nil
	}})
	s.insertSingleAttempt("a", 1)
	await.Until(t, "a running job", running.Load)
	exec(`ALTER DATABASE ` + db.Name() + ` ALLOW_CONNECTIONS false`)
	exec(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '` + db.Name() + `'`)
	cut()
	await.Until(t, "a pause", func() bool { return health.Err() != nil })
	exec(`ALTER DATABASE ` + db.Name() + ` ALLOW_CONNECTIONS true`)
	require.Equal(t, 1, s.next(river.EventKindJobCompleted).Attempt)
	s.requireCharges(1)
}

// causes records the causes of dead letters.
type causes []txidem.Cause

func (c *causes) ObserveConsumer(_ context.Context, e txidem.ConsumerEvent) {
	if e.Kind == txidem.MessageDeadLettered {
		*c = append(*c, e.Cause)
	}
}

// lastAttempt returns a function that works the last attempt of a job that was snoozed three times.
func lastAttempt(t *testing.T, cfg *rivertx.Config, result func() error) func() error {
	t.Helper()
	w, err := rivertx.WithPolicy(river.WorkFunc(func(context.Context, *river.Job[Charge]) error { return result() }), cfg)
	require.NoError(t, err)
	job := &river.Job[Charge]{JobRow: &rivertype.JobRow{Attempt: 1, MaxAttempts: 1, Metadata: []byte(`{"snoozes":3}`)}}
	return func() error { return w.Work(t.Context(), job) }
}

func TestObserverSeesFinalFailures(t *testing.T) {
	t.Parallel()
	var got causes
	cfg := &rivertx.Config{Observer: &got}
	for _, err := range []error{nil, river.JobSnooze(0), txidem.Permanent(io.EOF), river.JobCancel(txidem.Unavailable(io.EOF)), io.EOF} {
		require.ErrorIs(t, lastAttempt(t, cfg, func() error { return err })(), err)
	}
	require.PanicsWithValue(t, "bug", func() { _ = lastAttempt(t, cfg, func() error { panic("bug") })() })
	require.Equal(t, causes{txidem.CausePermanent, txidem.CausePermanent, txidem.CauseExhausted, txidem.CauseExhausted}, got)
}

func TestSnoozeFollowsBackoff(t *testing.T) {
	t.Parallel()
	outage := txidem.Unavailable(io.EOF)
	cfg := &rivertx.Config{Backoff: txidem.Backoff{Initial: time.Minute, Max: time.Hour}}
	var snooze *rivertype.JobSnoozeError
	require.ErrorAs(t, lastAttempt(t, cfg, func() error { return outage })(), &snooze)
	require.InDelta(t, 6, snooze.Duration.Minutes(), 2)
	require.ErrorAs(t, rivertx.Settle(outage), &snooze)

	_, err := rivertx.WithPolicy(river.WorkFunc[Charge](nil), &rivertx.Config{Backoff: txidem.Backoff{Initial: 5}})
	require.ErrorContains(t, err, "Backoff.Initial")
}

func TestPartlyCommittedJobIsNeverSnoozed(t *testing.T) {
	t.Parallel()
	work := lastAttempt(t, nil, func() error { return handlertx.ErrEnded })
	for range 10 {
		require.ErrorAs(t, work(), new(*rivertype.JobCancelError))
	}
}
