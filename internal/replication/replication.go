// Package replication delays an outcome until the synchronous standbys have the message's record.
//
// PostgreSQL commits locally first and then waits for the standbys. If the wait is cancelled, or the server restarts, the
// transaction becomes visible although it is not replicated. Neither a visible record nor a successful COMMIT is therefore
// enough for an ack. Only a wait that ran to its end is: that of the delivery's own COMMIT, or that of a later transaction on
// the same server, called a barrier.
package replication

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/record"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

var errOtherServer = errors.New("the server restarted or failed over in the meantime")

// Waiter waits for the replication of one table's records. Its waits fail only with fault.ErrNotReplicated. It is safe for
// concurrent use.
type Waiter struct {
	table         *record.Table
	scratchWrites []string
	synchronous   atomic.Bool
}

// NewWaiter returns the Waiter of a table.
func NewWaiter(t *record.Table) *Waiter {
	return &Waiter{table: t, scratchWrites: sqlgen.ScratchWrites(t.Spec(), t.Consumer)}
}

// Note remembers whether a statement found synchronous replication.
func (w *Waiter) Note(server dbconn.ServerID) { w.synchronous.Store(server != 0) }

// Synchronous returns what was last noted.
func (w *Waiter) Synchronous() bool { return w.synchronous.Load() }

// Await returns nil once everything that server has committed is replicated. It takes a connection from the pool, so the
// caller must have released its own.
func (w *Waiter) Await(ctx context.Context, server dbconn.ServerID) error {
	return w.AwaitMessage(ctx, w.table.Pool, &record.Message{Server: server})
}

// AwaitMessage is Await through any pool, for a message whose claim may not have read the server's id.
func (w *Waiter) AwaitMessage(ctx context.Context, pool *dbconn.Pool, m *record.Message) error {
	if m.Server == 0 {
		return nil
	}
	ctx, cancel := dbconn.GraceContext(ctx)
	defer cancel()
	err := pool.Do(ctx, func(s dbconn.Session) error {
		if m.Server == sqlgen.AnyServer && m.Guarded() && !w.table.Layout.Sharded {
			if err := w.locate(ctx, s, m); err != nil || m.Server == 0 {
				return err
			}
		}
		return w.barrier(ctx, s, m.Server)
	})
	if err == nil || errors.Is(err, fault.ErrNotReplicated) {
		return err
	}
	return notReplicated(err)
}

// locate reads the id of a server that has the committed record, and not the one that the claim replaced.
func (w *Waiter) locate(ctx context.Context, s dbconn.Session, m *record.Message) error {
	var processed int64
	var server dbconn.ServerID
	err := s.Row(ctx, sqlgen.WithServer(w.table.Statements(m).Processed), w.table.KeyArgs(m)...).Scan(&processed, &server)
	switch {
	case errors.Is(err, pgx.ErrNoRows), err == nil && record.FromMicros(processed).Equal(m.Stale):
		return errOtherServer
	case err == nil:
		m.Server = server
	}
	return err
}

// InterruptedWrite classifies the error of a write that was sent. Under synchronous replication, unless the server rejected
// it, the record may exist on the primary alone. The server cannot be asked now: stalled commits may hold the whole pool.
func (w *Waiter) InterruptedWrite(err error) error {
	if !w.Synchronous() || !fault.Retryable(err) || errors.Is(err, fault.ErrNotReplicated) || pgerr.ProvesRollback(err) {
		return err
	}
	return notReplicated(err)
}

func notReplicated(cause error) error {
	return fmt.Errorf("%w: %w: check pg_stat_replication, and retry the message", fault.ErrNotReplicated, cause)
}
