package replication

import (
	"context"
	"errors"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

var errWaitCancelled = notReplicated(errors.New("the wait was canceled on the server"))

// barrier runs one barrier. The error is ErrNotReplicated if the barrier waited without success; any other error means that
// it could not wait.
func (w *Waiter) barrier(ctx context.Context, s dbconn.Session, server dbconn.ServerID) error {
	ctx, cancel := context.WithTimeout(ctx, w.table.ClaimTimeout())
	defer cancel()
	err := w.withScratchWrite(func(write string) error { return commitBarrier(ctx, s, sqlgen.Barrier(server, write)) })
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
func (w *Waiter) withScratchWrite(try func(write string) error) (err error) {
	for _, write := range w.scratchWrites {
		if err = try(write); !pgerr.Unavailable(err) {
			break
		}
	}
	return err
}

// commitBarrier sends the text of a barrier, and verifies that its wait was not cancelled.
func commitBarrier(ctx context.Context, s dbconn.Session, barrier string) (err error) {
	isPgx := s.AsPgx(func(conn *pgx.Conn) {
		watch := dbconn.WatchCommit(conn.PgConn())
		_, err = conn.Exec(ctx, barrier)
		if !watch.Completed() && err == nil {
			err = errWaitCancelled
		}
	})
	if !isPgx {
		err = commitUnwatched(ctx, s, barrier)
	}
	if pgerr.State(err) != "" {
		_ = s.Exec(ctx, sqlgen.Rollback) // fails only on a broken connection, which the pool discards
	}
	return err
}

// commitUnwatched is commitBarrier for drivers that do not show the server's warnings. It asks pg_stat_replication instead.
func commitUnwatched(ctx context.Context, s dbconn.Session, barrier string) error {
	position := "0/0" // without the WAL functions, it can only tell whether the standbys are connected
	if err := s.Row(ctx, sqlgen.FlushedPosition).Scan(&position); err != nil && !pgerr.Unavailable(err) {
		return err
	}
	if err := s.Exec(ctx, barrier); err != nil {
		return err
	}
	var confirmed bool
	switch err := s.Row(ctx, sqlgen.StandbysHave, position).Scan(&confirmed); {
	case pgerr.Unavailable(err):
		return nil
	case err == nil && !confirmed:
		return errWaitCancelled
	default:
		return err
	}
}
