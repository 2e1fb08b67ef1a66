package txidem

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// ErrNotReplicated is returned when the message's record may be committed on the primary, but no synchronous standby has
// confirmed it, so a failover could still lose the record and the effect together. Have the message redelivered: it is then
// a Duplicate, or runs again if both were lost. The error also matches [ErrCommitUnknown]. See docs/replication.md.
var ErrNotReplicated = Unavailable(fmt.Errorf("%w: no synchronous standby has confirmed the record", ErrCommitUnknown))

var (
	errWaitCancelled = fmt.Errorf("%w: the wait was cancelled on the server: check pg_stat_replication, and have the message "+
		"redelivered", ErrNotReplicated)
	errOtherServer = errors.New("the server restarted or failed over in the meantime")
)

// serverID identifies the primary on which a record was written or read, until the record is known to be on the synchronous
// standbys. Zero means that there is nothing to wait for.
//
// PostgreSQL commits locally first and then waits for the standbys. If the wait is cancelled, or the server restarts, the
// transaction becomes visible although it is not replicated. Neither a visible record nor a successful COMMIT is therefore
// enough for an ack. Only a wait that ran to its end is: that of the delivery's own COMMIT, or that of a later transaction on
// the same server, called a barrier.
type serverID int64

// dest returns the destination for Scan. Drivers need reflection for a named type.
func (s *serverID) dest() *int64 { return (*int64)(s) }

// replicationGrace is the time that a step gets if the caller's context ended after the commit.
const replicationGrace = time.Second

// awaitReplication returns nil once everything that server has committed is replicated. It takes a connection from the pool,
// so the caller must have released its own.
func (g *Guard) awaitReplication(ctx context.Context, server serverID) error {
	if server == 0 {
		return nil
	}
	return g.await(ctx, g.withSession, func(ctx context.Context, s session) error { return g.barrier(ctx, s, server) })
}

// awaitReplication is Guard.awaitReplication for a single delivery, which may use RunSQL's pool, and may not have read the
// server's id.
func (s *single) awaitReplication(ctx context.Context) error {
	if s.server == 0 {
		return nil
	}
	lend := s.g.withSession
	if s.db != nil {
		lend = lendSQL(s.db)
	}
	return s.g.await(ctx, lend, func(ctx context.Context, on session) error {
		if s.server == sqlgen.AnyServer && s.hasID && !s.g.distributed() {
			if err := s.locate(ctx, on); err != nil || s.server == 0 {
				return err
			}
		}
		return s.g.barrier(ctx, on, s.server)
	})
}

// locate reads the id of a server that has the committed record, and not the one that the claim replaced.
func (s *single) locate(ctx context.Context, on session) error {
	var processed int64
	var server serverID
	err := on.query(ctx, sqlgen.WithServer(s.g.statements(&s.message).Processed), s.g.key(&s.message), func(row scanner) error {
		return row.Scan(&processed, server.dest())
	})
	switch {
	case errors.Is(err, pgx.ErrNoRows), err == nil && fromMicros(processed).Equal(s.stale):
		return errOtherServer
	case err == nil:
		s.server = server
	}
	return err
}

// await runs a barrier, with retries. Every error is ErrNotReplicated.
func (g *Guard) await(ctx context.Context, lend lender, barrier func(context.Context, session) error) error {
	ctx, cancel := withGrace(ctx)
	defer cancel()
	err := g.retrying(ctx, lend, func(s session) error { return barrier(ctx, s) })
	if err == nil || errors.Is(err, ErrNotReplicated) {
		return err
	}
	return notReplicated(err)
}

func notReplicated(cause error) error {
	return fmt.Errorf("%w: %w: check pg_stat_replication, and have the message redelivered", ErrNotReplicated, cause)
}

// barrier runs one barrier. The error is ErrNotReplicated if the barrier waited without success; any other error means that
// it could not wait.
func (g *Guard) barrier(ctx context.Context, s session, server serverID) error {
	ctx, cancel := context.WithTimeout(ctx, g.claimTime())
	defer cancel()
	err := g.withScratchWrite(func(write string) error {
		return s.commitBarrier(ctx, sqlgen.Barrier(int64(server), write))
	})
	switch {
	case ctx.Err() != nil: // some drivers cancel the wait and then report success
		return notReplicated(ctx.Err())
	case err != nil && strings.Contains(err.Error(), sqlgen.OtherServerText):
		return errOtherServer
	default:
		return err
	}
}

// withScratchWrite calls try with each way to write WAL, until the role is allowed to use one.
func (g *Guard) withScratchWrite(try func(write string) error) (err error) {
	for _, write := range g.scratchWrites {
		if err = try(write); !pgerr.Unavailable(err) {
			break
		}
	}
	return err
}

// commitBarrier sends the text of a barrier, and verifies that its wait was not cancelled.
func (s session) commitBarrier(ctx context.Context, barrier string) (err error) {
	isPgx := s.asPgx(func(conn *pgx.Conn) {
		watch := watchCommit(conn.PgConn())
		_, err = conn.Exec(ctx, barrier)
		if !watch.completed() && err == nil {
			err = errWaitCancelled
		}
	})
	if !isPgx {
		err = s.commitUnwatched(ctx, barrier)
	}
	if pgerr.State(err) != "" {
		_ = s.exec(ctx, sqlgen.Rollback) // fails only on a broken connection, which the pool discards
	}
	return err
}

// commitUnwatched is commitBarrier for drivers that do not show the server's warnings. It asks pg_stat_replication instead.
func (s session) commitUnwatched(ctx context.Context, barrier string) error {
	position := "0/0" // without the WAL functions, it can only tell whether the standbys are connected
	err := s.query(ctx, sqlgen.FlushedPosition, nil, func(row scanner) error { return row.Scan(&position) })
	if err != nil && !pgerr.Unavailable(err) {
		return err
	}
	if err := s.exec(ctx, barrier); err != nil {
		return err
	}
	var confirmed bool
	err = s.query(ctx, sqlgen.StandbysHave, []any{position}, func(row scanner) error { return row.Scan(&confirmed) })
	switch {
	case pgerr.Unavailable(err):
		return nil
	case err == nil && !confirmed:
		return errWaitCancelled
	default:
		return err
	}
}

// interruptedWrite classifies the error of a write that was sent. Under synchronous replication, unless the server rejected
// it, the record may exist on the primary alone. The server cannot be asked now: stalled commits may hold the whole pool.
func (g *Guard) interruptedWrite(err error) error {
	if !g.synchronous.Load() || !Retryable(err) || errors.Is(err, ErrNotReplicated) || pgerr.ProvesRollback(err) {
		return err
	}
	return notReplicated(err)
}

// withGrace gives the steps after a commit a moment to finish, if ctx has already ended.
func withGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Err() == nil {
		return ctx, func() {}
	}
	return context.WithTimeout(context.WithoutCancel(ctx), replicationGrace)
}
