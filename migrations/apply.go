package migrations

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// DB is what the migrations need of a connection: *pgxpool.Pool, *pgxpool.Conn and *pgx.Conn have it. They use one
// connection at a time, so a pool of one is enough.
type DB interface {
	BeginTx(ctx context.Context, opts pgx.TxOptions) (pgx.Tx, error)
}

// notNil finds a nil pointer in db too: what a New returns beside its error is usually passed on as one.
func notNil(db DB) error {
	if v := reflect.ValueOf(db); !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		return errors.New("migrations: a pool or a connection is needed, got nil")
	}
	return nil
}

// Report says what a call did. Beside an error it says which version was found, in From and To.
type Report struct {
	From    int         // version of the schema before; 0 when there was none
	To      int         // version after
	Applied []Migration // the steps taken, in order; empty when there was nothing to do, and beside an error
	Skipped error       // why Apply left out optional steps; usually nil
}

// requiredVersion is the last version that a feature depends on. Later steps are optional.
const requiredVersion = 3

// unchanged is the Report of a call that has taken no step.
func unchanged(version int) Report { return Report{From: version, To: version} }

// String is one line for a start-up log.
func (r Report) String() string {
	if r.Skipped != nil {
		return fmt.Sprintf("txidem schema stays at version %d, without optional steps: %v", r.To, r.Skipped)
	}
	if len(r.Applied) == 0 {
		return fmt.Sprintf("txidem schema is at version %d: nothing to do", r.To)
	}
	return fmt.Sprintf("txidem schema migrated from version %d to %d", r.From, r.To)
}

// Apply brings the schema up to the newest version that this build knows, in one transaction: either all missing steps
// are applied or none. Of several callers at once one migrates, and the others wait for it and find nothing to do; callers
// for different databases, schemas or tables do not wait for each other. When the schema is up to date Apply only
// reads: no lock is taken and no DDL is sent. A schema newer than this build knows is left as it is, so that an older
// replica can start during a rollout.
//
// Step 4 is optional. If it is the only one missing and the role lacks the privileges for it, Apply succeeds and sets
// [Report.Skipped]. So does an upgrade of a database that would publish the step's new table to logical replication.
//
// A step that changes the table has to wait for the handlers at work. Whoever comes meanwhile would wait behind it, so it
// gives way after half a second, and tries again until [Config.LockTimeout] has passed: then it is an error. Try again when
// the long ones are done.
//
// An error leaves the schema as it was and no lock behind. The exception is a connection that broke during COMMIT: nobody
// knows then whether the schema was migrated, and calling Apply again finds out. Apply honours ctx while it waits.
func Apply(ctx context.Context, db DB, cfg *Config) (Report, error) {
	c, steps, current, err := cfg.look(ctx, db)
	if err != nil || current >= len(steps) {
		return unchanged(current), err
	}
	report, err := c.locked(ctx, db, current, func(tx pgx.Tx, current int) (Report, error) {
		return c.upUnlessPublished(ctx, tx, current, steps)
	})
	if current >= requiredVersion && pgerr.State(err) == pgerr.InsufficientRight {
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

// Down takes back the newest applied step, in one transaction. Taking back the first step drops the records of every
// processed message: each message delivered again after that runs again. Taking back the third one leaves the messages that
// are leased at that moment held for ever: end the leases before. With nothing applied it does nothing. Errors are those of
// Apply, but when the connection broke during COMMIT ask [Status]: calling Down again may take back one step more, which
// [DownFrom] does not.
func Down(ctx context.Context, db DB, cfg *Config) (Report, error) {
	return cfg.takeBack(ctx, db, func(current int) bool { return current > 0 })
}

// DownFrom is [Down] for a schema that was seen at a version, and takes back the step of that version only. Of two callers
// at once one does, and the other does nothing: its Report says which version there is by now.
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
		return unchanged(current), c.explain("Down", fmt.Errorf("the schema is at version %d and this build knows only %d: "+
			"run Down with the build that applied it", current, newest))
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
	if err := c.change(ctx, tx, text); err != nil {
		return c.explain(fmt.Sprintf("step %04d_%s", m.Version, m.Name), err)
	}
	tag, err := tx.Exec(ctx, book, m.Version, m.Name)
	if err == nil && tag.RowsAffected() != 1 {
		err = fmt.Errorf("the version table has no step %04d_%s: it was changed by somebody else", m.Version, m.Name)
	}
	return c.explain("booking a step", err)
}
