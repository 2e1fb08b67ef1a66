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

// DefaultAhead is the default for [MaintainOptions.Ahead]. It lets deliveries continue for two weeks without maintenance.
const DefaultAhead = 14 * 24 * time.Hour

// fortnight is how far back partitions are made at least when records are kept for ever.
const fortnight = 14 * 24 * time.Hour

// MaintainDB is the database handle that [Maintain] needs. Use a *pgxpool.Pool, directly or through PgBouncer in transaction
// mode. Maintain uses one connection at a time.
//
// A *pgx.Conn also works, but it is closed if detaching a partition has to wait. Call Maintain with a new connection to
// resume.
type MaintainDB interface {
	DB
	Exec(ctx context.Context, sql string, arguments ...any) (pgconn.CommandTag, error)
}

// MaintainOptions configures [Maintain] and [RunMaintainer].
type MaintainOptions struct {
	// Retention maps every consumer of the table to its retention. Partitions are dropped after the longest one. Nothing is
	// dropped if the map is empty or any value is 0, which means forever. Set it before the first run, which determines how far
	// into the past partitions exist. Default: empty.
	Retention map[string]time.Duration

	// OnlyThese asserts that Retention lists every consumer, so that partitions are dropped without being scanned. Use it if the
	// scan takes too long. Records of unlisted consumers and of leased messages are then dropped too. Default false.
	OnlyThese bool

	// Ahead is how far into the future partitions are created. Default 14 days ([DefaultAhead]).
	Ahead time.Duration

	// DryRun makes [Maintain] report what it would create, drop and revoke, without changing anything. It does not predict lock
	// conflicts. Default false.
	DryRun bool

	// Observe receives the result of each run of [RunMaintainer]. Default: errors are logged to [slog.Default].
	Observe func(MaintainReport, error)
}

// MaintainReport lists the changes that [Maintain] made, including those before an error. Names are not schema-qualified.
type MaintainReport struct {
	Created []string        // partitions created
	Dropped []string        // partitions dropped
	Kept    []KeptPartition // expired partitions that were not dropped

	// Revoked lists the privileges removed from partitions. A dry run lists those of existing partitions only.
	Revoked []Revocation
}

// KeptPartition is an expired partition that was not dropped.
type KeptPartition struct {
	Name   string // without its schema
	Reason string // why it was kept, as human-readable text
}

// String returns a one-line summary.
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

// Maintain creates missing partitions and drops expired ones, by the server's clock. Several instances can call it
// concurrently. If it is interrupted, the next call resumes its work. It does not block deliveries, however long their
// handlers run, except that the delivery of an expired message can wait for half a second.
//
// The first call also creates past partitions, covering the longest retention, and at least 14 days if records are kept
// forever. Later calls continue from the newest partition, which fills the gap left by any downtime. They never create a
// past range before that partition: it may have been dropped, and its messages would run twice. A longer retention therefore
// applies only to partitions that still exist.
//
// A partition expires when its upper bound is older than the longest retention plus five minutes, the tolerance for message
// times in the future. An expired partition is kept and listed in [MaintainReport.Kept] if:
//
//   - it contains a record of a consumer that is not in [MaintainOptions.Retention];
//   - it contains a leased message (processed_at is NULL), which keeps it for at most one more day; or
//   - another transaction blocks the drop, in which case a later call retries.
//
// The first two checks scan the partition, which takes seconds for ten million records. [MaintainOptions.OnlyThese] skips
// them.
//
// The role must own the table and have CREATE on its schema. Consumers need no privileges on partitions. Each call revokes a
// privilege on a partition if its grantee lacks it on the table, or is subject to row security there.
//
// If db is connected to a standby, as after a failover, and has a Reset method like *pgxpool.Pool, Maintain resets it and
// retries once.
//
// If the table's partitioning differs from [Config.PartitionBy], or it has a default partition, Maintain returns a
// [*LayoutError] and changes nothing.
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

// RunMaintainer calls [Maintain] immediately and then at the given interval, with 10% jitter, until ctx ends. It then
// returns ctx.Err(). Hourly runs are enough for any [Interval].
//
// A failed run is passed to [MaintainOptions.Observe] or logged, and does not stop later runs. An invalid configuration
// returns a [*ConfigError] immediately.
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
	if !c.partitioned() {
		return nil, refusal("PartitionBy", errors.New("is not set: Maintain requires a partitioned table"))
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
		return nil, refusal("Retention", fmt.Errorf("of %s needs more than %d partitions: use a longer PartitionBy, or 0 to keep records forever",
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
