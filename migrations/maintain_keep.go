package migrations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/pgerr"
)

// whoNeeds finds a record that keeps a partition. There is no index for it, which every claim would have to pay for: it
// reads the partition, under a lock that nobody minds but who drops it.
const whoNeeds = `SELECT consumer FROM {partition}
WHERE consumer <> ALL ($1::text[]) OR processed_at IS NULL AND $2::boolean
LIMIT 1`

// readAlone lets one replica at a time read, for as long as it takes. The planner expects whoNeeds to find something soon,
// and would not use parallel workers: mostly it finds nothing, and they halve the time.
const readAlone = `SELECT set_config('statement_timeout', '0', true),
  set_config('parallel_setup_cost', '0', true), set_config('parallel_tuple_cost', '0', true),
  pg_try_advisory_xact_lock(hashtextextended(format('txidem expiry %I %I %I', current_database(), $1::text, $2::text), 0))`

// reasonToKeep returns why an old partition is to be kept, or "". A record that is made between this look and the detaching
// goes with its partition: then its message is refused when it comes again, and does not run twice.
func (m *maintainer) reasonToKeep(ctx context.Context, p partition, cutoff time.Time) (reason string, err error) {
	if p.halfDone() || m.o.OnlyThese {
		return "", nil // it was looked at before, or need not be
	}
	err = pgx.BeginTxFunc(ctx, m.db, reading, func(tx pgx.Tx) error {
		var alone bool
		err := tx.QueryRow(ctx, readAlone, m.Schema, m.Table).Scan(nil, nil, nil, &alone)
		if err == nil && !alone {
			reason = "another instance is checking expired partitions"
			return nil
		}
		if err == nil {
			reason, err = m.read(ctx, tx, p, p.to.After(cutoff.Add(-heldLimit)))
		}
		return err
	})
	if errors.Is(err, pgx.ErrNoRows) || pgerr.State(err) == pgerr.UndefinedTable { // another replica was faster
		return "", nil
	}
	return reason, m.explain("reading a partition", err)
}

func (m *maintainer) read(ctx context.Context, tx pgx.Tx, p partition, heldCounts bool) (reason string, err error) {
	consumers := slices.Collect(maps.Keys(m.o.Retention))
	var consumer string
	if err := tx.QueryRow(ctx, m.about(p, whoNeeds), consumers, heldCounts).Scan(&consumer); err != nil {
		return "", err
	}
	if _, known := m.o.Retention[consumer]; known {
		return "it contains a leased message", nil
	}
	return fmt.Sprintf("consumer %q is not in Retention", consumer), nil
}
