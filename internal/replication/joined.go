package replication

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// spareConnectionWait is how long a duplicate in the caller's transaction waits for a second connection. It is short because
// the callers' transactions may hold the whole pool.
const spareConnectionWait = 250 * time.Millisecond

// AwaitJoined is Await for a duplicate that was found in the caller's transaction tx. If the pool has no spare connection to
// that server, it makes the caller's COMMIT wait for the standby instead.
func (w *Waiter) AwaitJoined(ctx context.Context, server dbconn.ServerID, tx dbconn.Querier) error {
	if server == 0 {
		return nil
	}
	acquireCtx, cancel := context.WithTimeout(ctx, spareConnectionWait)
	defer cancel()
	err := w.table.Pool.Once(acquireCtx, func(s dbconn.Session) error { return w.barrier(ctx, s, server) })
	if err == nil || errors.Is(err, fault.ErrNotReplicated) {
		return err
	}
	if err := w.withScratchWrite(func(write string) error { return scratch(ctx, tx, write) }); err != nil {
		return notReplicated(err)
	}
	return nil
}

// scratch runs a write and undoes it. The transaction stays usable if the write fails.
func scratch(ctx context.Context, tx dbconn.Querier, write string) error {
	run := func(statement string) error { // by QueryRow alone; see record.Table.Claim
		if err := tx.Row(ctx, statement).Scan(new(string)); !errors.Is(err, pgx.ErrNoRows) {
			return err
		}
		return nil
	}
	if err := run(sqlgen.BeginScratch); err != nil {
		return err
	}
	failed := run(write)
	for _, undo := range sqlgen.EndScratch {
		if err := run(undo); err != nil {
			return err
		}
	}
	return failed
}
