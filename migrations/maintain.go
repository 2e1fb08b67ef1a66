package migrations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/txidem/txidem-go/internal/pgerr"
)

// DefaultAhead is how far ahead partitions are made when [MaintainOptions.Ahead] is zero: maintenance may fail for a
// fortnight.
const DefaultAhead = 14 * 24 * time.Hour

// fortnight is how far back partitions are made at least when records are kept for ever.
const fortnight = 14 * 24 * time.Hour

// MaintainDB is what [Maintain] needs of a pool: *pgxpool.Pool has it, also behind PgBouncer in transaction mode. It uses
// one connection at a time. A *pgx.Conn has it too, but Maintain closes a connection whose detaching has to wait; the next
// call, on another one, goes on.
type MaintainDB interface {
	DB
	Exec(ctx context.Context, sql string, arguments ...any) (pgconn.CommandTag, error)
}

// MaintainOptions says which partitions there should be.
type MaintainOptions struct {
	// Retention names every consumer that uses the table, with how long it keeps its records: 0 is for ever. A partition
	// goes when the longest of them has passed. With one that is for ever, or without any consumer, nothing is dropped. Name
	// them from the first run on: it makes the partitions of the past, and no later run reaches further back.
	// Default: no consumer.
	Retention map[string]time.Duration

	// OnlyThese says that no other consumer uses the table, so that partitions are dropped without being read. It is for
	// partitions of which that takes too long. A record of a consumer that was forgotten here, or of a message that is held,
	// goes with its partition. Default false: they are read.
	OnlyThese bool

	// Ahead is how long messages find their partitions without further maintenance. Default 14 days ([DefaultAhead]).
	Ahead time.Duration

	// DryRun has [Maintain] report what it would make, drop and revoke, and change nothing: for an operator who sets a
	// retention for the first time. A transaction in the way is not foreseen. Default false.
	DryRun bool

	// Observe is called after each run of [RunMaintainer], with what Maintain returned. Default: errors are logged
	// through [slog.Default].
	Observe func(MaintainReport, error)
}

// MaintainReport says what [Maintain] did, beside an error too. Partitions are named without their schema.
type MaintainReport struct {
	Created []string        // the partitions that it has made
	Dropped []string        // and those that it has dropped
	Kept    []KeptPartition // those that are older than every retention, and still there

	// Revoked lists the privileges removed from partitions. A dry run lists those of existing partitions only.
	Revoked []Revocation
}

// KeptPartition is a partition that was not dropped.
type KeptPartition struct {
	Name   string // without its schema
	Reason string // why it is still there
}

// String is one line for a log.
func (r MaintainReport) String() string {
	text := fmt.Sprintf("txidem partitions: %d created, %d dropped", len(r.Created), len(r.Dropped))
	kept := make([]string, 0, len(r.Kept))
	for _, k := range r.Kept {
		kept = append(kept, fmt.Sprintf("%s: %s", k.Name, k.Reason))
	}
	if len(kept) > 0 {
		text += fmt.Sprintf(", %d kept (%s)", len(kept), strings.Join(kept, "; "))
	}
	if len(r.Revoked) > 0 {
		text += fmt.Sprintf(", %d grants revoked", len(r.Revoked))
	}
	return text
}

// Maintain makes the partitions that messages need, and drops those whose records have expired. Any number of replicas may
// call it at any time, and it may be killed at any point: the next call goes on. No delivery waits for it, however long a
// handler stays in its transaction; only one of a message that has expired may, for half a second.
//
// Times are those of the server's clock. The first call makes partitions for the past as well, as far back as the longest
// retention, or a fortnight when something is kept for ever, so that messages of that age can be claimed. Later calls
// continue from the newest partition, which fills the gap left by any downtime. A past range before that partition is never
// created: it may have been dropped, and its messages would run twice. A longer retention applies to what is still there.
//
// A partition is dropped when it ended longer ago than the longest retention and five minutes, the tolerance for message
// times ahead of the clock. It is kept, and reported, when it holds a record of a consumer that is not in
// [MaintainOptions.Retention]; when a message in it is held (processed_at is NULL), for another day at most; and when a
// transaction is in the way, until a later call. To know the consumers, Maintain reads a partition before it drops it:
// seconds for ten million records. [MaintainOptions.OnlyThese] spares that.
//
// The role must own the table and have CREATE on its schema. The roles that claim need no rights on partitions.
// Each call revokes a privilege on a partition if its grantee lacks it on the table, or is subject to row security there.
//
// If a connection turns out to lead to a standby, as after a failover, and db has a Reset method like *pgxpool.Pool, Maintain
// resets it and tries once more.
//
// A table that is not partitioned by [Config.PartitionBy], or has a default partition, is a [*LayoutError], and nothing is
// changed.
func Maintain(ctx context.Context, db MaintainDB, cfg *Config, o MaintainOptions) (MaintainReport, error) {
	m, err := newMaintainer(db, cfg, o)
	if err = cmp.Or(err, notNil(db)); err != nil {
		return MaintainReport{}, err
	}
	err = m.run(ctx)
	if pool, ok := db.(interface{ Reset() }); ok && onStandby(err) {
		pool.Reset()
		m.report.Kept = nil // the second run finds them again
		err = m.run(ctx)
	}
	return m.report, err
}

func (m *maintainer) run(ctx context.Context) error {
	if err := m.create(ctx); err != nil {
		return err
	}
	return m.drop(ctx)
}

// onStandby reports whether err is a standby's response to BEGIN READ WRITE.
func onStandby(err error) bool { return pgerr.State(err) == notSupported }

// RunMaintainer calls [Maintain] at once and then about every so often, until ctx ends, and returns its error. Errors of a
// run go to [MaintainOptions.Observe] or the log, and the next one tries again. It returns at once, with a *ConfigError, what
// no run can do. Once an hour is often enough for every interval.
func RunMaintainer(ctx context.Context, db MaintainDB, cfg *Config, every time.Duration, o MaintainOptions) error {
	if every <= 0 {
		return refusal("every", fmt.Errorf("is %s: it must be positive", every))
	}
	m, err := newMaintainer(db, cfg, o)
	if err != nil {
		return err
	}
	for {
		report, err := Maintain(ctx, db, cfg, o)
		if o.Observe != nil {
			o.Observe(report, err)
		} else if err != nil && ctx.Err() == nil {
			slog.ErrorContext(ctx, "txidem: partition maintenance failed", "schema", m.Schema, "table", m.Table, "error", err)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(jittered(every)):
		}
	}
}

// jittered returns d give or take a tenth, so that replicas that started together do not stay together.
func jittered(d time.Duration) time.Duration {
	return d - d/10 + rand.N(d/5+1) //nolint:gosec // nothing secret depends on it
}

// maintainer is one run of Maintain.
type maintainer struct {
	Config
	db     MaintainDB
	o      MaintainOptions
	report MaintainReport
}

func newMaintainer(db MaintainDB, cfg *Config, o MaintainOptions) (*maintainer, error) {
	c, err := cfg.resolve()
	if err != nil {
		return nil, err
	}
	if c.PartitionBy == 0 {
		return nil, refusal("PartitionBy", errors.New("is not set, and only partitions need maintenance"))
	}
	if o.Ahead < 0 {
		return nil, refusal("Ahead", fmt.Errorf("is %s: it must not be negative", o.Ahead))
	}
	for consumer, d := range o.Retention {
		if d < 0 {
			return nil, refusal("Retention", fmt.Errorf("of consumer %q is %s: it must not be negative", consumer, d))
		}
	}
	if o.Ahead == 0 {
		o.Ahead = DefaultAhead
	}
	if longest, _ := o.longest(); longest/c.PartitionBy.atLeast() > maxPartitions {
		return nil, refusal("Retention", fmt.Errorf("of %s makes more than %d partitions: take a longer PartitionBy, or 0 for ever",
			longest, maxPartitions))
	}
	return &maintainer{Config: c, db: db, o: o}, nil
}

// longestRetention is a century: no message is older, and no partition either.
const longestRetention = 100 * 365 * 24 * time.Hour

// maxPartitions is more than a table can have without its plans taking their time.
const maxPartitions = 5000

// longest returns the longest retention, and whether partitions expire at all.
func (o MaintainOptions) longest() (longest time.Duration, expire bool) {
	expire = len(o.Retention) > 0
	for _, d := range o.Retention {
		longest = max(longest, min(d, longestRetention))
		expire = expire && d > 0
	}
	return longest, expire
}
