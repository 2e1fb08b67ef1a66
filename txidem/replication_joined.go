package txidem

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// spareConnectionWait is how long a duplicate in the caller's transaction waits for a second connection. It is short because
// the callers' transactions may hold the whole pool.
const spareConnectionWait = 250 * time.Millisecond

// awaitJoined is awaitReplication for a duplicate that was found in the caller's transaction. If the pool has no spare
// connection to that server, it makes the caller's COMMIT wait for the standby instead.
func (g *Guard) awaitJoined(ctx context.Context, server serverID, query queryRow) error {
	if server == 0 {
		return nil
	}
	acquiring, cancel := context.WithTimeout(ctx, spareConnectionWait)
	defer cancel()
	_, err := g.withSession(acquiring, func(s session) error { return g.barrier(ctx, s, server) })
	if err == nil || errors.Is(err, ErrNotReplicated) {
		return err
	}
	if err := g.withScratchWrite(func(write string) error { return scratch(ctx, query, write) }); err != nil {
		return notReplicated(err)
	}
	return nil
}

// scratch runs a write and undoes it. The transaction stays usable if the write fails.
func scratch(ctx context.Context, query queryRow, write string) error {
	if err := query(ctx, sqlgen.BeginScratch, nil, discardRow); err != nil {
		return err
	}
	failed := query(ctx, write, nil, discardRow)
	for _, undo := range sqlgen.EndScratch {
		if err := query(ctx, undo, nil, discardRow); err != nil {
			return err
		}
	}
	return failed
}

// discardRow reads the result of a statement that returns no row, or one row of one column.
func discardRow(row scanner) error {
	if err := row.Scan(new(string)); !errors.Is(err, pgx.ErrNoRows) {
		return err
	}
	return nil
}
