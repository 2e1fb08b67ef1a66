package replication

import (
	"context"
	"errors"
	"time"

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
	if err := tx.Run(ctx, sqlgen.BeginScratch); err != nil {
		return err
	}
	failed := tx.Run(ctx, write)
	for _, undo := range sqlgen.EndScratch {
		if err := tx.Run(ctx, undo); err != nil {
			return err
		}
	}
	return failed
}
