package migrations

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// createPartition makes a table and attaches it. CREATE TABLE … PARTITION OF would do so in one statement, but it waits for
// every transaction that has claimed a message, and every later claim waits behind it. ATTACH takes a SHARE UPDATE EXCLUSIVE
// lock on the parent, which claims do not mind; the partition gets the parent's indexes by it. It belongs to whom the parent
// belongs to, so that any role of that owner can drop it.
const createPartition = `CREATE TABLE {partition} (LIKE {table} INCLUDING CONSTRAINTS);
ALTER TABLE {partition} OWNER TO {owner};
ALTER TABLE {table} ATTACH PARTITION {partition} FOR VALUES FROM ('{from}') TO ('{to}');
`

// createAtOnce is how many partitions one transaction makes: each of them holds locks until its end.
const createAtOnce = 32

// create makes the partitions that are missing.
func (m *maintainer) create(ctx context.Context) error {
	for {
		created, revoked, err := m.createSome(ctx)
		if err != nil {
			return err
		}
		m.report.Created = append(m.report.Created, created...)
		m.report.Revoked = append(m.report.Revoked, revoked...)
		if len(created) == 0 || m.o.DryRun {
			return nil
		}
	}
}

func (m *maintainer) createSome(ctx context.Context) (created []string, revoked []Revocation, err error) {
	err = m.locked(ctx, "creating partitions", func(tx pgx.Tx, t table) error {
		missing := m.missing(t)
		if !m.o.DryRun {
			missing = missing[:min(createAtOnce, len(missing))]
		}
		for _, p := range missing {
			created = append(created, p.name)
		}
		if err := m.attach(ctx, tx, missing, t.owner); err != nil {
			return err
		}
		revoked, err = m.restrict(ctx, tx) // before default privileges on the new partitions become visible
		return err
	})
	return created, revoked, err
}

func (m *maintainer) attach(ctx context.Context, tx pgx.Tx, partitions []partition, owner string) error {
	if len(partitions) == 0 || m.o.DryRun {
		return nil
	}
	var text strings.Builder
	for _, p := range partitions {
		text.WriteString(m.createSQL(p, owner))
	}
	_, err := tx.Exec(ctx, text.String())
	if pgerr.State(err) == duplicateTable {
		return &failure{doing: "creating partitions", cause: err, hint: ": rename the conflicting relation"}
	}
	return err
}

func (m *maintainer) createSQL(p partition, owner string) string {
	return strings.NewReplacer("{partition}", p.quoted(), "{table}", sqlgen.Qualify(m.Schema, m.Table),
		"{owner}", pgx.Identifier{owner}.Sanitize(), "{from}", p.from.Format(boundTime), "{to}", p.to.Format(boundTime),
	).Replace(createPartition)
}

// missing returns the partitions to make, the oldest first. One of the past is made only behind the last that is there: a
// gap before that was dropped, and a message of that time could run a second time.
func (m *maintainer) missing(t table) []partition {
	there := map[time.Time]bool{}
	var made time.Time // the end of the last partition
	for _, p := range t.partitions {
		there[p.from] = true
		if p.to.After(made) {
			made = p.to
		}
	}
	var missing []partition
	until := t.now.Add(m.o.Ahead + sqlgen.FutureTolerance)
	for from := m.PartitionBy.start(m.oldest(t.now, made)); !from.After(until); from = m.PartitionBy.next(from) {
		p := m.newPartition(from)
		if !there[from] && (p.to.After(t.now) || !from.Before(made)) {
			missing = append(missing, p)
		}
	}
	return missing
}

// oldest returns the earliest message time that needs a partition. made is the end of the newest partition, or zero. If
// records are kept forever, that includes the whole time since then, however long maintenance was down.
func (m *maintainer) oldest(now, made time.Time) time.Time {
	back, expire := m.o.longest()
	switch {
	case expire:
		return now.Add(-back)
	case made.IsZero():
		return now.Add(-max(back, fortnight))
	default:
		return now.Add(-max(now.Sub(made), 0))
	}
}

// locked runs fn in a transaction that holds the migration lock, with what the catalogue says under it.
func (m *maintainer) locked(ctx context.Context, doing string, fn func(tx pgx.Tx, t table) error) error {
	err := pgx.BeginTxFunc(ctx, m.db, migrating, func(tx pgx.Tx) error {
		if err := m.takeLock(ctx, tx); err != nil {
			return err
		}
		t, err := m.inspect(ctx, tx)
		if err == nil && !t.exists {
			err = fmt.Errorf("table %q in schema %q does not exist: call Apply first", m.Table, m.Schema)
		}
		if err != nil {
			return err
		}
		return fn(tx, t)
	})
	return m.explain(doing, err)
}
