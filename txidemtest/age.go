package txidemtest

import (
	"cmp"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/sqlgen"
	"github.com/txidem/txidem-go/migrations"
)

// Age moves the timestamps of every record in a table back by d, including lease deadlines. Use it to test
// [txidem.Config.Retention] and lease expiry, which follow the database server's clock. cfg identifies the table, as in
// [migrations.Apply]. Message times are not changed. An error fails the test immediately.
func Age(tb testing.TB, pool *pgxpool.Pool, cfg *migrations.Config, d time.Duration) {
	tb.Helper()
	if cfg == nil {
		cfg = &migrations.Config{}
	}
	l := layout.OfMigrations(cfg.BabelQueue, cfg.PartitionBy)
	from, until := l.ProcessedColumn, l.DeadlineColumn
	table := pgx.Identifier{cmp.Or(cfg.Schema, sqlgen.DefaultSchema), cmp.Or(cfg.Table, l.DefaultTable)}.Sanitize()
	_, err := pool.Exec(tb.Context(), `UPDATE `+table+` SET `+from+` = `+from+` - make_interval(secs => $1::float8),
		`+until+` = `+until+` - make_interval(secs => $1::float8)`, d.Seconds())
	if err != nil {
		tb.Fatalf("txidemtest.Age: %v", err)
	}
}
