package migrations

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// DB is implemented by *pgxpool.Pool, *pgxpool.Conn and *pgx.Conn. Migrations use one connection at a time.
type DB interface {
	BeginTx(ctx context.Context, opts pgx.TxOptions) (pgx.Tx, error)
}

// notNil finds a nil pointer in db too: what a New returns beside its error is usually passed on as one.
func notNil(db DB) error {
	if dbconn.IsNil(db) {
		return errors.New("migrations: db must be a pool or a connection, got nil")
	}
	return nil
}

// Report describes the result of [Apply], [Down] or [DownFrom]. After an error, From and To both hold the version that was
// found.
type Report struct {
	From    int         // the version before the call; 0 if no step was applied
	To      int         // the version after the call
	Applied []Migration // the steps applied or reverted, in order; empty after an error
	Skipped error       // why Apply skipped optional steps; usually nil
}

// requiredVersion is the last version that a feature depends on. Later steps are optional.
const requiredVersion = 3

// unchanged is the Report of a call that has taken no step.
func unchanged(version int) Report { return Report{From: version, To: version} }

// String returns a one-line summary.
func (r Report) String() string {
	if r.Skipped != nil {
		return fmt.Sprintf("txidem schema stays at version %d, without optional steps: %v", r.To, r.Skipped)
	}
	if len(r.Applied) == 0 {
		return fmt.Sprintf("txidem schema is at version %d: nothing to do", r.To)
	}
	return fmt.Sprintf("txidem schema migrated from version %d to %d", r.From, r.To)
}

// Apply runs all pending migrations in one transaction. If several callers migrate the same table concurrently, one applies
// the migrations and the others wait for it. Callers for different tables do not block each other.
//
// If the schema is up to date, Apply only reads: it takes no migration lock and sends no DDL. It also accepts a schema that
// is newer than this release, so that an older instance can start during a rolling deploy.
//
// Step 4 is optional. Apply skips it, sets [Report.Skipped] and succeeds in two cases: it is the only pending step and the
// role lacks the privileges for it, or an upgrade would add its new table to a logical replication publication. With
// [Config.DeadLetters], whose step follows it, both cases are errors.
//
// A step that alters the table waits for running handlers, and new deliveries queue behind it. Apply therefore waits at most
// half a second at a time, and retries until [Config.LockTimeout] has passed or ctx ends. After a timeout, call it again
// when the long transactions have finished.
//
// After an error, the schema is unchanged and no lock is held. The exception is a connection lost during COMMIT, whose
// outcome is unknown. It is safe to call Apply again.
func Apply(ctx context.Context, db DB, cfg *Config) (Report, error) {
	c, steps, current, err := cfg.look(ctx, db)
	if err != nil || current >= len(steps) {
		return unchanged(current), err
	}
	report, err := c.locked(ctx, db, current, func(tx pgx.Tx, current int) (Report, error) {
		return c.upUnlessPublished(ctx, tx, current, steps)
	})
	if current >= requiredVersion && !c.DeadLetters && pgerr.State(err) == pgerr.InsufficientRight {
		report.Skipped, err = err, nil
	}
	return report, err
}

func (c Config) up(ctx context.Context, tx pgx.Tx, current int, steps []Migration) (Report, error) {
	report := unchanged(current)
	for _, m := range steps {
		if m.Version <= current {
			continue
		}
		if err := c.run(ctx, tx, m, m.Up, c.sql(insertVersion)); err != nil {
			return report, err
		}
		report.To = m.Version
		report.Applied = append(report.Applied, m)
	}
	return report, nil
}

// Down reverts the latest applied step in one transaction. It does nothing if no step is applied.
//
// Reverting step 1 drops all records, so every redelivered message runs again. End all leases before reverting step 3, or
// their messages stay held indefinitely. Step 5 is reverted only with [Config.DeadLetters], and fails while letters remain.
//
// Errors are as for [Apply], but if the connection is lost during COMMIT, a second call could revert another step. Check
// [Status] first, or use [DownFrom].
func Down(ctx context.Context, db DB, cfg *Config) (Report, error) {
	return cfg.takeBack(ctx, db, func(current int) bool { return current > 0 })
}

// DownFrom is like [Down], but only if the schema is at the given version. Otherwise it changes nothing and reports the
// current version, so repeated or concurrent calls revert at most one step.
func DownFrom(ctx context.Context, db DB, cfg *Config, version int) (Report, error) {
	return cfg.takeBack(ctx, db, func(current int) bool { return current > 0 && current == version })
}

// takeBack takes back the newest step where that is due, before the lock and under it.
func (c *Config) takeBack(ctx context.Context, db DB, due func(current int) bool) (Report, error) {
	r, steps, current, err := c.look(ctx, db)
	if err != nil || !due(current) {
		return unchanged(current), err
	}
	return r.locked(ctx, db, current, func(tx pgx.Tx, current int) (Report, error) {
		if !due(current) {
			return unchanged(current), nil
		}
		return r.down(ctx, tx, current, steps)
	})
}

func (c Config) down(ctx context.Context, tx pgx.Tx, current int, steps []Migration) (Report, error) {
	if newest := len(steps); current > newest {
		return unchanged(current), c.explain("Down", fmt.Errorf("the schema is at version %d but the latest in this release is %d: "+
			"run Down with the release that applied it", current, newest))
	}
	m := steps[current-1]
	if err := c.run(ctx, tx, m, m.Down, c.sql(deleteVersion)); err != nil {
		return unchanged(current), err
	}
	return Report{From: current, To: current - 1, Applied: []Migration{m}}, nil
}

// change runs the text of a step. Where it waits for handlers at work, whoever comes after it waits behind it: so it gives
// way after a moment, and tries again until LockTimeout has passed.
func (c Config) change(ctx context.Context, tx pgx.Tx, text string) error {
	for start := time.Now(); ; {
		err := pgx.BeginFunc(ctx, tx, func(part pgx.Tx) error {
			_, err := part.Exec(ctx, `SET LOCAL lock_timeout = '`+sqlgen.Timeout(min(briefly, c.LockTimeout))+`'; `+text)
			return err
		})
		if pgerr.State(err) != pgerr.LockNotAvailable || time.Since(start) >= c.LockTimeout {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(briefly):
		}
	}
}

// run executes one step and books it. The text of a step may hold several statements; without arguments pgx sends it
// in the simple protocol, which allows that.
func (c Config) run(ctx context.Context, tx pgx.Tx, m Migration, text, book string) error {
	if m.Version == deadLetterVersion {
		return c.changeDeadLetters(ctx, tx, m, text)
	}
	if err := c.change(ctx, tx, text); err != nil {
		return c.explain(m.describe(), err)
	}
	tag, err := tx.Exec(ctx, book, m.Version, m.Name)
	if err == nil && tag.RowsAffected() != 1 {
		err = fmt.Errorf("the version table has no %s: it was modified outside this package", m.describe())
	}
	return c.explain("updating the version table", err)
}
