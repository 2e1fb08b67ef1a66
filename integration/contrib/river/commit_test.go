package river

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/internal/pgproxy"
)

// A COMMIT that is lost, or whose answer is, costs neither an effect nor an attempt: the delivery finds out what became of
// it, and goes on.
func TestLostCommit(t *testing.T) {
	t.Parallel()
	for name, lost := range map[string]pgproxy.Direction{"request": pgproxy.ToServer, "answer": pgproxy.ToClient} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := testdb.New(t)
			line := &commitLine{lost: lost}
			s := open(t, db, &ledger{then: func(context.Context, *river.Job[Charge]) error {
				line.armed.CompareAndSwap(false, !line.cut.Load())
				return nil
			}}, line.through(t, db.Pool(t).Config()))
			s.insert(Charge{ID: "a"})
			job := s.next(river.EventKindJobCompleted)
			require.True(t, line.cut.Load(), "the COMMIT was not lost")
			require.Equal(t, 1, job.Attempt)
			require.Empty(t, job.Errors)
			s.requireCharges(1)
		})
	}
}

// commitLine loses the first COMMIT after it was armed, or the answer to it.
type commitLine struct {
	lost             pgproxy.Direction
	armed, sent, cut atomic.Bool
}

// through puts the line between a pool and its server.
func (l *commitLine) through(t *testing.T, server *pgxpool.Config) func(*pgxpool.Config) {
	t.Helper()
	proxy, err := pgproxy.Start(pgconn.NetworkAddress(server.ConnConfig.Host, server.ConnConfig.Port))
	require.NoError(t, err)
	t.Cleanup(proxy.Close)
	proxy.Observe(l.judge)
	return func(c *pgxpool.Config) {
		c.ConnConfig.Host, c.ConnConfig.Port = "127.0.0.1", uint16(proxy.Addr().Port)
		c.ConnConfig.Fallbacks, c.ConnConfig.TLSConfig = nil, nil
	}
}

// judge knows a COMMIT by its being a simple query, which no statement with parameters is.
func (l *commitLine) judge(m pgproxy.Message) pgproxy.Verdict {
	if m.Direction == pgproxy.ToServer && m.Type == 'Q' && l.armed.CompareAndSwap(true, false) {
		l.sent.Store(true)
	}
	if m.Direction == l.lost && l.sent.CompareAndSwap(true, false) {
		l.cut.Store(true)
		return pgproxy.Drop
	}
	return pgproxy.Pass
}
