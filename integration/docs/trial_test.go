package docs

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

const (
	recordTable = "inbox.records"
	formerTable = "inbox.former"
	messageID   = "m-1"
)

var (
	errWrongResult = errors.New("the call succeeded without the feature's effect")

	noFlush = fixture.SessionSetting("synchronous_commit", "off") // trials commit thousands of times and never crash

	maintenance = migrations.MaintainOptions{Retention: map[string]time.Duration{fixture.Consumer: 24 * time.Hour}, Ahead: time.Hour}
)

// trial is the setting in which one feature is used on one message. The feature connects through pool or sqlDB; admin prepares
// and inspects the tables.
type trial struct {
	admin  *fixture.World
	pool   *pgxpool.Pool
	sqlDB  *sql.DB
	config txidem.Config

	useNewSQL     bool
	noMessageTime bool

	guard   *txidem.Guard
	created time.Time // of the message
	calls   int       // of the handler
}

// newTrial creates the tables of a layout in a new database.
func newTrial(t *testing.T, l txidem.Layout) trial {
	t.Helper()
	x := trial{
		admin:  fixture.New(t, noFlush),
		config: txidem.Config{Consumer: fixture.Consumer, Schema: "inbox", Table: "records", Layout: l},
	}
	x.admin.Exec(`CREATE SCHEMA inbox`)
	former := &migrations.Config{Schema: "inbox", Table: "former", BabelQueue: l != txidem.LayoutPartitioned}
	for _, table := range []*migrations.Config{x.table(), former} {
		require.NoError(t, fixture.ErrorOf(migrations.Apply(t.Context(), x.admin.Pool, table)))
	}
	if l == txidem.LayoutPartitioned {
		require.NoError(t, fixture.ErrorOf(migrations.Maintain(t.Context(), x.admin.Pool, x.table(), maintenance)))
	}
	return x
}

func (x *trial) connect(t *testing.T, changes ...func(*pgxpool.Config)) {
	t.Helper()
	x.pool = x.admin.DB.Pool(t, append(changes, noFlush)...)
	x.sqlDB = stdlib.OpenDBFromPool(x.pool)
	t.Cleanup(func() { require.NoError(t, x.sqlDB.Close()) })
}

func (x *trial) table() *migrations.Config {
	table := &migrations.Config{Schema: x.config.Schema, Table: x.config.Table, BabelQueue: x.config.Layout == txidem.LayoutBabelQueue}
	if x.config.Layout == txidem.LayoutPartitioned {
		table.PartitionBy = migrations.Month
	}
	return table
}

// run empties the tables and uses the named feature with a new Guard.
func (x *trial) run(t *testing.T, name string) (err error) {
	t.Helper()
	f, known := features[name]
	require.True(t, known, "add %q to features", name)
	x.admin.Exec(`DELETE FROM inbox.records; DELETE FROM inbox.former;
		DELETE FROM inbox.records_horizon WHERE consumer <> ''; UPDATE inbox.records_horizon SET swept_until = '-infinity';
		UPDATE inbox.former_horizon SET swept_until = '-infinity'`)
	x.created, x.calls = time.Now().Add(-f.messageAge), 0

	config := x.config
	config.Retention, config.RunTooOld, config.Former = f.retention, f.runTooOld, cmp.Or(f.former, config.Former)
	if !x.noMessageTime {
		fixture.MadeAt(x.created)(&config)
	}
	if x.useNewSQL {
		x.guard, err = txidem.NewSQL(x.sqlDB, &config)
	} else {
		x.guard, err = txidem.New(x.pool, &config)
	}
	if err != nil {
		return err
	}
	return f.use(x, t.Context())
}

// seed records the message in one of the two tables, as if it had been processed age ago.
func (x *trial) seed(table string, age time.Duration) {
	l, processed := layout.Of(x.config.Layout), time.Now().Add(-age)
	if table == formerTable {
		l = l.Replaces
	}
	switch insert := `INSERT INTO ` + table; {
	case l.Expiry == layout.ByColumn:
		x.admin.Exec(insert+` VALUES ($1, $2, $3)`, messageID, processed, processed.Add(fixture.Retention))
	case l.TimeInKey():
		x.admin.Exec(insert+` VALUES ($1, $2, $3, $4)`, messageID, fixture.Consumer, x.created, processed)
	default:
		x.admin.Exec(insert+` VALUES ($1, $2, $3)`, messageID, fixture.Consumer, processed)
	}
}

func (x *trial) messageTime() txidem.Option { return txidem.WithMessageTime(x.created) }

func (x *trial) timeOf() txidem.Option {
	return txidem.TimeOf(func(string) time.Time { return x.created })
}

// deliver uses RunSQL, which works with every kind of Guard.
func (x *trial) deliver(ctx context.Context, opts ...txidem.Option) error {
	handler := func(context.Context, *sql.Tx) error { return x.handle() }
	return fixture.ErrorOf(txidem.RunSQL(ctx, x.sqlDB, nil, x.guard, messageID, handler, append(opts, x.messageTime())...))
}

func (x *trial) handle() error {
	x.calls++
	return nil
}

// deduplicates delivers the message twice, and expects one call of the handler.
func (x *trial) deduplicates(deliver func() error) error {
	if err := errors.Join(deliver(), deliver()); err != nil {
		return err
	}
	return cmp.Or(expect("handler calls", x.calls, 1), x.expectRecords(1))
}

func (x *trial) expectRecords(n int) error {
	return expect("records", x.admin.Count(`SELECT count(*) FROM `+recordTable), n)
}

func (x *trial) expectHorizon() error {
	return expect("horizons", x.admin.Count(`SELECT count(*) FROM inbox.records_horizon WHERE isfinite(swept_until)`), 1)
}

func expect[T comparable](what string, got, want T) error {
	if got != want {
		return fmt.Errorf("%w: %s: got %v, want %v", errWrongResult, what, got, want)
	}
	return nil
}

func expectError(got, want error) error {
	if errors.Is(got, want) {
		return nil
	}
	return cmp.Or(got, errWrongResult)
}

// featureRow is one feature of a table, with its row's cells by column header.
type featureRow struct {
	name  string
	cells map[string]string
}

// featureTable reads the table of a page whose first column is "Feature". It drops backquotes.
func featureTable(t *testing.T, page string) (rows []featureRow) {
	t.Helper()
	_, text, found := strings.Cut(strings.ReplaceAll(readRepoFile(t, page), "`", ""), "\n| Feature |")
	require.True(t, found, "%s has no feature table", page)
	text, _, _ = strings.Cut(text, "\n\n")
	lines := strings.Split(text, "\n")
	headers := strings.Split(strings.Trim(lines[0], "|"), "|")
	for _, line := range lines[2:] {
		values := strings.Split(strings.Trim(line, "|"), "|")
		require.Len(t, values, len(headers)+1, line)
		cells := map[string]string{}
		for i, header := range headers {
			cells[strings.TrimSpace(header)] = strings.TrimSpace(values[i+1])
		}
		for name := range strings.SplitSeq(values[0], ",") {
			rows = append(rows, featureRow{strings.TrimSpace(name), cells})
		}
	}
	require.NotEmpty(t, rows)
	return rows
}
