package river

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/riverqueue/river"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// insertSingleAttempt inserts jobs that River discards if one failure counts.
func (s *shop) insertSingleAttempt(prefix string, n int) {
	s.t.Helper()
	for i := range n {
		_, err := s.client.Insert(s.t.Context(), Charge{ID: fmt.Sprint(prefix, i)}, &river.InsertOpts{MaxAttempts: 1})
		require.NoError(s.t, err)
	}
}

func (s *shop) jobs(where string) (n int) {
	s.t.Helper()
	require.NoError(s.t, s.pool.QueryRow(s.t.Context(), `SELECT count(*) FROM river_job WHERE `+where).Scan(&n))
	return n
}

func (s *shop) awaitAll(where string) {
	s.t.Helper()
	await.Until(s.t, "all jobs to have "+where, func() bool { return s.jobs(`NOT (`+where+`)`) == 0 })
}

func (s *shop) exec(sql string) {
	s.t.Helper()
	_, err := s.pool.Exec(s.t.Context(), sql)
	require.NoError(s.t, err)
}

const (
	finalized = `finalized_at IS NOT NULL`
	tried     = finalized + ` OR metadata ? 'snoozes'`
)

func TestOutageSpendsNoAttempt(t *testing.T) {
	t.Parallel()
	s := open(t, testdb.New(t), &ledger{})
	s.exec(`ALTER TABLE txidem_messages RENAME TO away`)
	s.insertSingleAttempt("a", 8)
	s.awaitAll(tried)
	s.exec(`ALTER TABLE away RENAME TO txidem_messages`)
	s.awaitAll(finalized)
	s.requireCharges(8)
}

func TestBadReleaseKeepsTheQueue(t *testing.T) {
	t.Parallel()
	for name, failure := range map[string]error{"misuse": txidem.ErrTxControl, "missing column": &pgconn.PgError{Code: "42703"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var fixed atomic.Bool
			s := open(t, testdb.New(t), &ledger{then: func(context.Context, *river.Job[Charge]) error {
				if fixed.Load() {
					return nil
				}
				return failure
			}})
			s.insertSingleAttempt("a", 40)
			s.awaitAll(tried)
			require.LessOrEqual(t, s.jobs(finalized), 3)
			fixed.Store(true)
			s.awaitAll(finalized)
			completed := s.jobs(`state = 'completed'`)
			require.GreaterOrEqual(t, completed, 37)
			s.requireCharges(completed)
		})
	}
}

func TestPoisonRunIsCancelled(t *testing.T) {
	t.Parallel()
	s := open(t, testdb.New(t), &ledger{then: func(_ context.Context, job *river.Job[Charge]) error {
		if strings.HasPrefix(job.Args.ID, "poison") {
			return txidem.ErrTxControl
		}
		return nil
	}})
	s.insertSingleAttempt("poison", 20)
	s.awaitAll(tried)
	s.insertSingleAttempt("healthy", 2)
	s.awaitAll(finalized)
	require.Equal(t, 20, s.jobs(`state = 'cancelled'`))
	s.requireCharges(2)
}
