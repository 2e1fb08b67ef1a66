package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/pgbouncer"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// letterDB is a database with the dead-letter table, and a call for it.
type letterDB struct {
	call
	db   *testdb.DB
	pool *pgxpool.Pool
}

func newLetterDB(t *testing.T) *letterDB {
	t.Helper()
	db, pool := migrated(t, &migrations.Config{DeadLetters: true})
	return &letterDB{call: on(db), db: db, pool: pool}
}

// fourLetters has three letters of the consumer ledger, and one of email. The first is 40 days old, and the second 2 hours.
func fourLetters(t *testing.T) *letterDB {
	t.Helper()
	d := newLetterDB(t)
	d.put(t, "ledger",
		deadletter.Letter{Source: "charges", MessageID: "a", Cause: txidem.CauseExhausted, Error: "account 17 is frozen"},
		deadletter.Letter{Source: "charges", MessageID: "b,c", Cause: txidem.CauseExhausted, Error: "account 18 is frozen\ntrace"},
		deadletter.Letter{Source: "refunds", Cause: txidem.CauseUndecodable, Error: "invalid JSON"})
	d.put(t, "email", deadletter.Letter{Source: "charges", MessageID: "a", Cause: txidem.CausePermanent, Error: "no address"})
	alter(t, d.pool, `UPDATE txidem_dead_letters SET failed_at = now() - interval '960 hours' WHERE id = 1`,
		`UPDATE txidem_dead_letters SET failed_at = now() - interval '2 hours' WHERE id = 2`)
	return d
}

func (d *letterDB) store(t *testing.T, consumer string) *deadletter.Store {
	t.Helper()
	store, err := deadletter.New(d.pool, &deadletter.Config{
		Consumer: consumer, PollInterval: 10 * time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	return store
}

func (d *letterDB) put(t *testing.T, consumer string, letters ...deadletter.Letter) {
	t.Helper()
	for i, l := range letters {
		if l.Ref == "" {
			l.Ref = strconv.Itoa(i)
		}
		require.NoError(t, d.store(t, consumer).Put(t.Context(), l))
	}
}

// fillLetters stores n letters of the consumer ledger, with ten error patterns and 200-byte bodies.
func fillLetters(tb testing.TB, pool *pgxpool.Pool, n int) {
	tb.Helper()
	_, err := pool.Exec(tb.Context(), `INSERT INTO txidem_dead_letters
		(consumer, source, message_id, cause, error, error_pattern, attempts, digest, size, ref, headers, properties, body)
		SELECT 'ledger', 'charges', 'm' || n, 'exhausted', 'account ' || n || kind, 'account #' || kind, 5, sha256(int8send(n)), 208,
			convert_to(n::text, 'UTF8'), '{}', '{}', convert_to(repeat('x', 200), 'UTF8')
		FROM generate_series(1, $1::int8) AS n, LATERAL (SELECT ' is frozen by rule ' || chr(65 + (n % 10)::int)) AS error (kind)`, n)
	require.NoError(tb, err)
}

// consume retries the ledger's letters from the source charges until the test ends.
func (d *letterDB) consume(t *testing.T, handle func(context.Context, deadletter.Letter) error) {
	t.Helper()
	store := d.store(t, "ledger")
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { assert.NoError(t, store.Run(t.Context(), "charges", handle)) })
}

// where returns the numbers of the stored letters that meet a condition.
func (d *letterDB) where(t *testing.T, condition string) (numbers []int64) {
	t.Helper()
	query := `SELECT coalesce(array_agg(id ORDER BY id), '{}') FROM txidem_dead_letters WHERE ` + condition
	require.NoError(t, d.pool.QueryRow(t.Context(), query).Scan(&numbers))
	return numbers
}

// page runs txidem dead list, and returns the letter numbers and next_after.
func (c call) page(t *testing.T, args ...string) (numbers []int64, next *int64) {
	t.Helper()
	var answer struct {
		Letters   []struct{ Letter int64 }
		NextAfter *int64 `json:"next_after"`
	}
	require.NoError(t, json.Unmarshal([]byte(c.ok(t, append([]string{"dead", "list", "--json"}, args...)...)), &answer))
	require.NotNil(t, answer.Letters)
	numbers = []int64{}
	for _, l := range answer.Letters {
		numbers = append(numbers, l.Letter)
	}
	return numbers, answer.NextAfter
}

func (c call) withEnv(variables ...string) call {
	return call{env: append(variables, c.env...)}
}

func TestDeadFiltersAgree(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	yesterday := time.Now().Add(-day).Format(time.RFC3339)
	for filter, want := range map[string][]int64{
		"":                                  {1, 2, 3, 4},
		"4 2 99":                            {2, 4},
		"--consumer ledger":                 {1, 2, 3},
		"--consumer ledger 4":               {},
		"--source refunds":                  {3},
		"--id a":                            {1, 4},
		"--id a --id b,c --consumer ledger": {1, 2},
		"--cause exhausted":                 {1, 2},
		"--error frozen":                    {1, 2},
		"--error fro%en":                    {},
		"--before 30d":                      {1},
		"--since 1h":                        {3, 4},
		"--since 1d --before 1h":            {2},
		"--before " + yesterday:             {1},
		"--since " + yesterday:              {2, 3, 4},
		"--after 2":                         {3, 4},
	} {
		args := strings.Fields(filter)
		numbers, _ := d.page(t, args...)
		assert.Equal(t, want, numbers, filter)
		for _, command := range []string{"dead stats", "dead retry --all --dry-run", "dead discard --all --dry-run"} {
			assert.EqualValues(t, len(want), d.object(t, 0, append(strings.Fields(command), args...)...)["letters"], "%s %s", command, filter)
		}
	}
	assert.Len(t, d.where(t, "retry_at IS NULL"), 4, "a dry run changes nothing")
	numbers, _ := d.withEnv("TXIDEM_CONSUMER=email").page(t)
	assert.Equal(t, []int64{4}, numbers)
}

func TestDeadRejectsBadInput(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	for i, args := range [][]string{
		{"--error", ""},
		{"--id", ""},
		{"--id", "a", "--id", ""},
		{"--source", ""},
		{"--cause", ""},
		{"--consumer", ""},
		{"--since", ""},
		{"--before", ""},
		{""},
		{"payment-1"},
		{"0"},
		{"99999999999999999999"},
		{"--before", "0"},
		{"--before", "0d"},
		{"--before", "d"},
		{"--before", "-1d"},
		{"--before", "2026-01-31"},
		{"--before", "0001-01-01T00:00:00Z"},
		{"--since", "1h", "--before", "2h"},
		{"--before", "1d", "--before", "2d"},
		{"--limit", "0"},
		{"--limit", "-1"},
		{"--after", "-1"},
		{"--source", "a", "--source", "b"},
		{"--source", "\xff"},
		{"--consumer", strings.Repeat("x", 2000)},
		{"--schema", strings.Repeat("x", 64)},
	} {
		other := []string{"list", "show", "stats", "retry"}[i%4]
		for _, command := range []string{"discard", other} {
			r := d.run(t, append([]string{"dead", command, "--all"}, args...)...)
			assert.Equal(t, 2, r.code, "%s %q: %s", command, args, r.errOut)
			assert.Empty(t, r.out)
			assert.Equal(t, 1, strings.Count(r.errOut, "\n"), r.errOut)
		}
	}
	d.rejects(t, 2, "dead discard --before 6m", "6mo", "6min")
	d.rejects(t, 2, "dead retry --all --wait 0", "--wait")
	d.fails(t, 0, []string{"dead", "list", "--cause", "perm"}, "warning", "permanent, exhausted, committed")
	assert.Len(t, d.where(t, "retry_at IS NULL"), 4)
}

func TestDeadWithoutTheTable(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	execute(t, db, `CREATE SCHEMA "Ops; x"`)
	cli := on(db)
	var r result
	for _, command := range []string{"list", "show", "stats", "retry", "discard"} {
		r = cli.run(t, "dead", command, "--all", "--schema", "Ops; x")
		assert.Equal(t, 5, r.code, r.errOut)
		assert.Empty(t, r.out)
	}
	cli.bash(t, r.errOut[strings.Index(r.errOut, "txidem migrate up"):])
	assert.Equal(t, "no dead letters\n", cli.ok(t, "dead", "stats", "--schema", "Ops; x"))
	cli.fails(t, 5, []string{"dead", "list", "--schema", "missing"}, "check --schema")
}

func TestDeadWithoutAccess(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	app := newRole(t, d.db, d.pool)
	app.fails(t, 3, []string{"dead", "list"}, "permission denied", "SELECT")
	alter(t, d.pool, `GRANT SELECT ON txidem_dead_letters TO `+app.role)
	app.ok(t, "dead", "show", "--content")
	app.fails(t, 3, []string{"dead", "discard", "--all"}, "permission denied", "DELETE")
}

func TestDeadOnALockedTable(t *testing.T) {
	need.FullRun(t) // it waits for the lock timeout
	t.Parallel()
	d := newLetterDB(t)
	d.lock(t, `LOCK TABLE txidem_dead_letters`)
	d.fails(t, 6, []string{"dead", "list"}, "locked")
}

// lock runs a statement in a transaction that stays open until the test ends.
func (d *letterDB) lock(t *testing.T, statement string) {
	t.Helper()
	tx, err := d.pool.Begin(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	_, err = tx.Exec(t.Context(), statement)
	require.NoError(t, err)
}

// TestDeadOnOtherConnections goes from the alert to an empty list.
func TestDeadOnOtherConnections(t *testing.T) {
	t.Parallel()
	for name, connect := range map[string]func(t *testing.T, dsn string) call{
		"one connection": func(_ *testing.T, dsn string) call { return with(dsn, "pool_max_conns", "1") },
		"DateStyle":      func(_ *testing.T, dsn string) call { return with(dsn, "DateStyle", "German") },
		"PgBouncer":      func(t *testing.T, dsn string) call { return with(throughPgBouncer(t, dsn), "sslmode", "disable") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fourLetters(t)
			cli := connect(t, d.db.DSN())
			d.consume(t, func(_ context.Context, l deadletter.Letter) error {
				if l.ID == 2 {
					return errors.New("still frozen")
				}
				return nil
			})
			assert.EqualValues(t, 4, cli.object(t, 0, "dead", "stats")["letters"])
			assert.Contains(t, cli.ok(t, "dead", "show", "--id", "a", "--since", "50d", "--content"), "account 17 is frozen")
			cli.fails(t, 1, strings.Fields("dead retry --cause exhausted --wait 1min"), "failed again")
			assert.Contains(t, cli.ok(t, "dead", "list"), "still frozen")
			assert.Equal(t, "3 letters discarded\n", cli.ok(t, "dead", "discard", "2", "3", "4"))
			assert.Equal(t, result{errOut: "txidem: no dead letters\n"}, cli.run(t, "dead", "list"))
		})
	}
}

// throughPgBouncer returns a connection string for a pooler in transaction mode that keeps no prepared statements.
func throughPgBouncer(t *testing.T, dsn string) string {
	t.Helper()
	need.Program(t, "pgbouncer", "pgbouncer")
	config, err := pgx.ParseConfig(dsn)
	require.NoError(t, err)
	pgbouncer.Start(t, dsn, "pool_mode = transaction", "server_reset_query_always = 1").Through(config)
	u, err := url.Parse(dsn)
	require.NoError(t, err)
	u.Host = net.JoinHostPort(config.Host, fmt.Sprint(config.Port))
	return u.String()
}
