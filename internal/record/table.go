// Package record reads and writes one consumer's records. It chooses the statement of package sqlgen for a message, binds its
// arguments and scans the result. What a record means for a delivery is decided in package txidem.
package record

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// ClaimGrace is how long after InFlightWait the client abandons a claim. Normally the server's lock_timeout fires first, which
// keeps the connection. But that timeout restarts whenever another delivery takes the key over, and it is not yet set while
// the claim waits for a table lock.
const ClaimGrace = time.Second

// Config is the part of txidem.Config that concerns records, validated and with the defaults applied.
type Config struct {
	Layout                             *layout.Layout
	Schema, Name, Former, Consumer     string
	Retention, InFlightWait, IdleLimit time.Duration
	MessageTime                        func(id string) (time.Time, bool)
}

// Table is a consumer's view of a record table. It is safe for concurrent use.
type Table struct {
	Config
	Pool    *dbconn.Pool
	Leases  sqlgen.Leases
	Results sqlgen.Results

	// InFlightWait and IdleLimit as PostgreSQL settings.
	LockTimeout, IdleTimeout string

	shared   sharedArgs
	basic    *sqlgen.Statements    // of the zero variant
	horizons atomic.Int64          // the sqlgen.Horizons that are known to be readable
	former   atomic.Pointer[Shape] // nil until DetectFormer has found the table

	mu       sync.RWMutex
	variants map[variant]*sqlgen.Statements
}

// NewTable returns a Table whose connections come from pool. It sends nothing.
func NewTable(c Config, pool dbconn.Pool) *Table {
	t := &Table{Config: c, Pool: &pool, LockTimeout: sqlgen.Timeout(c.InFlightWait), IdleTimeout: sqlgen.Timeout(c.IdleLimit)}
	t.Pool.Prepare, t.variants = t.DetectFormer, map[variant]*sqlgen.Statements{}
	t.Leases, t.Results = sqlgen.NewLeases(t.Spec()), sqlgen.NewResults(t.Spec())
	t.shared, t.basic = sharedArgs{t.Consumer, t.LockTimeout, t.IdleTimeout}, t.render(variant{})
	return t
}

// Spec returns what package sqlgen needs to render statements for the table.
func (t *Table) Spec() sqlgen.Table {
	spec := sqlgen.Table{Layout: t.Layout, Schema: t.Schema, Name: t.Name, Former: t.Former, Retention: t.Retention, Recent: t.recent()}
	if former := t.former.Load(); former != nil && former.PHP {
		spec.FormerPHP, spec.FormerIDLimit = true, former.idLimit
	}
	return spec
}

// Qualified returns the table's name for use in SQL.
func (t *Table) Qualified() string { return sqlgen.Qualify(t.Schema, t.Name) }

// String names the table in an error message.
func (t *Table) String() string { return fmt.Sprintf("table %q.%q", t.Schema, t.Name) }

// ClaimTimeout is how long the client waits for a claim.
func (t *Table) ClaimTimeout() time.Duration { return t.InFlightWait + ClaimGrace }

// Expires reports whether records can expire.
func (t *Table) Expires() bool { return t.Retention > 0 || t.Layout.Expiry == layout.ByColumn }

// Require returns a setup error if the table does not support a feature.
func (t *Table) Require(f layout.Feature) error {
	switch {
	case !t.Layout.Supports(f):
		return handlertx.Setup(fmt.Sprintf("txidem: %s does not support %s: move to a table with LayoutPlain", t.Layout.Name, f))
	case f == layout.Leases && t.Former != "":
		return handlertx.Setup("txidem: leases cannot be used with Config.Former: finish the move first")
	default:
		return nil
	}
}

// Explain adds the operation, and the remedy if it is known, to an error of a statement on the table. It returns nil for nil.
func (t *Table) Explain(ctx context.Context, operation string, err error) error {
	state := pgerr.State(err)
	if state == pgerr.UndefinedTable || state == pgerr.InsufficientRight {
		t.horizons.Store(0) // the error may be about a horizon table, which the next claim can do without
	}
	switch {
	case err == nil:
		return nil
	case state == pgerr.UndefinedTable:
		return fmt.Errorf("%w: %w: apply the migrations to schema %q with the same table name and layout, "+
			"or correct Schema, Table and Former in the Config", fault.ErrNoTable, err, t.Schema)
	case state == pgerr.NoSuchKey, state == pgerr.UndefinedColumn:
		return fmt.Errorf("txidem: %s: %w: not all migrations are applied to %s, or Config.Layout does not match it: "+
			"run Guard.Check", operation, err, t)
	case state == pgerr.CheckViolation && t.Layout.Expiry == layout.ByPartition:
		return t.noPartition(ctx, err)
	case state == pgerr.InsufficientRight:
		return fmt.Errorf("txidem: %s: %w: Process needs USAGE on the schema, and SELECT and INSERT on %s; a Retention, "+
			"Forget, Replay, WithSavepoints and leases also need DELETE; the sweeper, leases and results need UPDATE "+
			"(docs/schema.md#privileges)", operation, err, t)
	default:
		return fault.Wrap(ctx, operation, err)
	}
}
