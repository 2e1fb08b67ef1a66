package migrations

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// How a partition is dropped. DROP TABLE and a plain DETACH of a partition wait for every transaction that has claimed a
// message, in any partition, and every later claim waits behind them. So there are three steps, and the catalogue says which
// of them have been taken, by whichever replica:
//
//  1. a mark: the comment dropMark;
//  2. DETACH … CONCURRENTLY, outside a transaction. It notes in the catalogue that the partition is being detached, and
//     who looks at the catalogue after that leaves it alone. Then it waits for all transactions that use the table, while
//     nobody waits behind it. A handler can stay in its transaction for hours, so after a moment we interrupt the wait,
//     which leaves the partition pending;
//  3. DETACH … FINALIZE where it is pending, and DROP TABLE, in one transaction. FINALIZE waits for statements and snapshots
//     that are older, and not for transactions that are idle between two statements.
const (
	markPartition   = `COMMENT ON TABLE {partition} IS '` + dropMark + `'`
	detachPartition = `ALTER TABLE {table} DETACH PARTITION {partition} CONCURRENTLY`
	finalizeDetach  = `ALTER TABLE {table} DETACH PARTITION {partition} FINALIZE`
	dropPartition   = `DROP TABLE {partition}`
)

const (
	// atFirst is how long the transactions that use the table get to end by themselves before we interrupt DETACH.
	atFirst = 100 * time.Millisecond

	// briefly is how long we wait where a delivery could wait for us: FINALIZE locks the partition while it waits for old
	// snapshots, and one of these may want the partition. It is shorter than deadlock_timeout, so that the delivery wins.
	briefly = 500 * time.Millisecond

	// patiently is longer than deadlock_timeout: when that has passed, autovacuum gives way to whoever waits for it.
	patiently = 2 * time.Second
)

// heldLimit is how much longer a partition is kept for a message that is held. Who has worked on one since before it was too
// old to be claimed is gone by then.
const heldLimit = 24 * time.Hour

// drop drops the partitions that are past every retention, and what an earlier run has left half done.
func (m *maintainer) drop(ctx context.Context) error {
	longest, expire := m.o.longest()
	if !expire {
		return nil
	}
	var halfDone, old []partition
	var cutoff time.Time
	err := m.locked(ctx, "listing expired partitions", func(_ pgx.Tx, t table) error {
		cutoff = t.now.Add(-longest - sqlgen.FutureTolerance)
		for _, p := range t.partitions {
			if p.halfDone() {
				halfDone = append(halfDone, p)
			} else if !p.to.After(cutoff) {
				old = append(old, p)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, p := range slices.Concat(halfDone, old) { // while one is pending, no other can be detached
		if err := m.dropOne(ctx, p, cutoff); err != nil {
			return err
		}
	}
	return nil
}

// dropOne drops a partition, or reports why it is kept.
func (m *maintainer) dropOne(ctx context.Context, p partition, cutoff time.Time) error {
	reason, err := m.reasonToKeep(ctx, p, cutoff)
	switch {
	case err != nil || reason != "":
	case m.o.DryRun:
		m.report.Dropped = append(m.report.Dropped, p.name)
	default:
		err = m.remove(ctx, p)
	}
	if ctx.Err() == nil && inTheWay(err) {
		reason, err = "blocked by another transaction, will be retried on the next run", nil
	}
	if reason != "" {
		m.report.Kept = append(m.report.Kept, KeptPartition{Name: p.name, Reason: reason})
	}
	return err
}

// remove takes the three steps.
func (m *maintainer) remove(ctx context.Context, p partition) error {
	if p.halfDone() {
		_, err := m.finish(ctx, p)
		return err
	}
	if err := m.mark(ctx, p); err != nil {
		return err
	}
	for limit := atFirst; ; limit *= 4 {
		detachErr := m.detach(ctx, p, limit)
		attached, err := m.finish(ctx, p)
		if err != nil || !attached {
			return err
		}
		// It was not even noted in the catalogue. Where the time went for a connection of a busy pool, more time helps.
		if limit > m.LockTimeout || !errors.Is(detachErr, errInterrupted) {
			return detachErr
		}
	}
}

// mark waits for autovacuum to leave the partition, if need be, which detach has no time for.
func (m *maintainer) mark(ctx context.Context, p partition) error {
	return m.locked(ctx, "marking a partition", func(tx pgx.Tx, t table) error {
		if now, there := t.find(p); !there || now.marked {
			return nil
		}
		if err := m.execWithin(ctx, tx, patiently, m.about(p, markPartition)); err != nil {
			return err
		}
		return m.advanceHorizon(ctx, tx, p)
	})
}

// advanceHorizon has the messages of a partition rejected as too old, if the role can write the horizon table. A claim would
// fail without its partition anyway, but Guard.Seen would take the message for a new one.
func (m *maintainer) advanceHorizon(ctx context.Context, tx pgx.Tx, p partition) error {
	sql := sqlgen.NewHorizon(m.Schema, m.Table)
	var writable bool
	if err := tx.QueryRow(ctx, sql.Lock, sqlgen.Timeout(patiently)).Scan(&writable); err != nil || !writable {
		return err
	}
	_, err := tx.Exec(ctx, sql.Advance, sqlgen.AllConsumers, p.to.Add(-time.Microsecond))
	return err
}

// detach interrupts the statement by the end of its context: no timeout of the server's can be set for a single statement
// outside a transaction. pgx then has the server cancel it, and closes the connection.
func (m *maintainer) detach(ctx context.Context, p partition, limit time.Duration) error {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_, err := m.db.Exec(limited, m.about(p, detachPartition))
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return errInterrupted
	}
	return m.explain("detaching a partition", err)
}

var errInterrupted = errors.New("interrupted after a wait")

// finish drops the partition when it is detached, or finishes that first. It reports whether the partition is attached as
// before. One that somebody else has detached, without our mark, is left to them.
func (m *maintainer) finish(ctx context.Context, p partition) (attached bool, err error) {
	dropped := false
	err = m.locked(ctx, "dropping a partition", func(tx pgx.Tx, t table) error {
		now, there := t.find(p)
		attached = there && !now.halfDone()
		if !there || attached {
			return nil
		}
		if now.pending {
			if err := m.execWithin(ctx, tx, briefly, m.about(p, finalizeDetach)); err != nil {
				return err
			}
		}
		if !now.marked {
			return nil
		}
		dropped = true
		return m.execWithin(ctx, tx, patiently, m.about(p, dropPartition))
	})
	switch {
	case pgerr.State(err) == pgerr.UndefinedTable:
		return m.finish(ctx, p) // the DETACH of another replica has ended by itself after our look
	case err == nil && dropped:
		m.report.Dropped = append(m.report.Dropped, p.name)
	}
	return attached, err
}

// find returns what the partition has become.
func (t table) find(p partition) (partition, bool) {
	i := slices.IndexFunc(t.partitions, func(q partition) bool { return q.schema == p.schema && q.name == p.name })
	if i < 0 {
		return partition{}, false
	}
	return t.partitions[i], true
}

// execWithin runs a statement that waits for each lock no longer than limit.
func (m *maintainer) execWithin(ctx context.Context, tx pgx.Tx, limit time.Duration, statement string) error {
	limit = min(limit, m.LockTimeout)
	_, err := tx.Exec(ctx, `SET LOCAL lock_timeout = '`+sqlgen.Timeout(limit)+`'; `+statement)
	return err
}

func (m *maintainer) about(p partition, statement string) string {
	return strings.NewReplacer("{table}", sqlgen.Qualify(m.Schema, m.Table), "{partition}", p.quoted()).Replace(statement)
}

// inTheWay reports whether a step has failed because of somebody else's transaction, which will end.
func inTheWay(err error) bool {
	switch pgerr.State(err) {
	case pgerr.LockNotAvailable, pgerr.QueryCanceled, pgerr.Deadlock, anotherIsPending:
		return true
	default:
		return errors.Is(err, errInterrupted)
	}
}

// anotherIsPending is the SQLSTATE of detaching one partition while the detaching of another one is pending.
const anotherIsPending = "55000"
