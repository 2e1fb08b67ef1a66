package cli

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	atlas "ariga.io/atlas/sql/migrate"
	"ariga.io/atlas/sql/postgres"
	golangmigrate "github.com/golang-migrate/migrate/v4"
	_ "github.com/golang-migrate/migrate/v4/database/pgx/v5" // the database driver of golang-migrate
	_ "github.com/golang-migrate/migrate/v4/source/file"     // and where it reads files
	"github.com/jackc/pgx/v5"
	_ "github.com/jackc/pgx/v5/stdlib" // the driver of goose and Atlas
	tern "github.com/jackc/tern/v2/migrate"
	"github.com/pressly/goose/v3"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
)

// job is a database that a tool migrates, and the files that txidem migrate print has made for it.
type job struct {
	db    *testdb.DB
	dir   string
	flags []string // of txidem migrate print
}

// tool runs the files. back is nil where the tool has no way back.
type tool struct {
	format   string
	up, back func(t *testing.T, j job) error
}

var tools = []tool{
	{format: "sql", up: psqlUp, back: psqlDown},
	{format: "goose", up: gooseUp, back: gooseDown},
	{format: "tern", up: ternUp, back: ternDown},
	{format: "golang-migrate", up: migrateUp, back: migrateDown},
	{format: "atlas", up: atlasUp},
}

// layouts are the ways to make the table, as flags and as what package migrations is given.
var layouts = []struct {
	name   string
	flags  []string
	config migrations.Config
}{
	{name: "plain"},
	{name: "partitioned", flags: []string{"--partition-by", "week"}, config: migrations.Config{PartitionBy: migrations.Week}},
	{
		name: "other names", flags: []string{"--schema", "Ops; x", "--table", `in"box'`},
		config: migrations.Config{Schema: "Ops; x", Table: `in"box'`},
	},
	{
		name: "BabelQueue", flags: []string{"--babelqueue", "--table", "babelqueue_idempotency"},
		config: migrations.Config{BabelQueue: true},
	},
	{
		name: "dead letters", flags: []string{"--dead-letters", "--schema", "Ops; x"},
		config: migrations.Config{DeadLetters: true, Schema: "Ops; x"},
	},
}

// TestToolsMakeTheSameSchema has each tool run what txidem prints for it, and compares the whole schema with what
// migrations.Apply makes.
func TestToolsMakeTheSameSchema(t *testing.T) {
	for _, layout := range layouts {
		for _, tool := range tools {
			t.Run(layout.name+"/"+tool.format, func(t *testing.T) {
				t.Parallel()
				theirs, ours := testdb.New(t), testdb.New(t)
				for _, db := range []*testdb.DB{theirs, ours} {
					execute(t, db, `CREATE SCHEMA "Ops; x"`)
				}
				applied, err := migrations.Apply(t.Context(), ours.Pool(t), &layout.config)
				require.NoError(t, err)

				j := job{db: theirs, dir: t.TempDir(), flags: layout.flags}
				on(theirs).ok(t, append([]string{"migrate", "print", "--format", tool.format, "--dir", j.dir}, j.flags...)...)
				require.NoError(t, tool.up(t, j))
				want := dump(t, ours)
				require.Contains(t, want, "CREATE TABLE")
				require.Equal(t, want, dump(t, theirs))

				if tool.back == nil {
					return
				}
				require.NoError(t, tool.back(t, j))
				for range applied.To {
					_, err := migrations.Down(t.Context(), ours.Pool(t), &layout.config)
					require.NoError(t, err)
				}
				require.Equal(t, dump(t, ours), dump(t, theirs))
			})
		}
	}
}

// TestToolsGiveWay holds the table as a handler does. A step that has to wait for it fails soon, whichever tool runs it, so
// that deliveries do not wait behind it for long.
func TestToolsGiveWay(t *testing.T) {
	for _, tool := range tools {
		t.Run(tool.format, func(t *testing.T) {
			t.Parallel()
			db := testdb.New(t)
			j := job{db: db, dir: t.TempDir()}
			step := tool.back
			if step == nil { // the way up, beside a handler that has begun after the first file
				step = tool.up
				execute(t, db, firstStep(t))
				on(db).ok(t, "migrate", "print", "--format", tool.format, "--dir", j.dir, "--after", "1")
			} else {
				on(db).ok(t, "migrate", "print", "--format", tool.format, "--dir", j.dir)
				require.NoError(t, tool.up(t, j))
			}
			before := dump(t, db)
			handler, err := db.Pool(t).Begin(t.Context())
			require.NoError(t, err)
			defer func() { _ = handler.Rollback(context.Background()) }()
			_, err = handler.Exec(t.Context(), `SELECT FROM txidem_messages`)
			require.NoError(t, err)
			if tool.back != nil { // a claim also reads the horizon, which the first step back drops
				_, err = handler.Exec(t.Context(), `SELECT FROM txidem_messages_horizon`)
				require.NoError(t, err)
			}

			err = step(t, j)
			require.ErrorContains(t, err, "lock timeout")
			require.Equal(t, before, dump(t, db))
		})
	}
}

// TestToolsKeepDeadLetters adds the dead-letter table to an existing schema. No tool can drop it while it has a letter.
func TestToolsKeepDeadLetters(t *testing.T) {
	for _, tool := range tools {
		t.Run(tool.format, func(t *testing.T) {
			t.Parallel()
			db, pool := migrated(t, nil)
			j := job{db: db, dir: t.TempDir(), flags: []string{"--dead-letters", "--after", "4"}}
			on(db).ok(t, append([]string{"migrate", "print", "--format", tool.format, "--dir", j.dir}, j.flags...)...)
			require.NoError(t, tool.up(t, j))
			fillLetters(t, pool, 1)
			if tool.back != nil {
				require.ErrorContains(t, tool.back(t, j), `"retry_or_discard_all_dead_letters_first" of relation`)
			}
			require.EqualValues(t, 1, on(db).object(t, 0, "dead", "stats")["letters"])
		})
	}
}

// firstStep is the text of the first step.
func firstStep(t *testing.T) string {
	t.Helper()
	steps, err := migrations.SQL(nil)
	require.NoError(t, err)
	return steps[0].Up
}

func execute(t *testing.T, db *testdb.DB, statement string) {
	t.Helper()
	_, err := db.Pool(t).Exec(t.Context(), statement)
	require.NoError(t, err)
}

// versionTables are the tools' own, and that of package migrations.
var versionTables = []string{"*_migrations", "goose_db_version", "schema_version"}

// dump returns the schema of a database as pg_dump writes it, but for the version tables.
func dump(t *testing.T, db *testdb.DB) string {
	t.Helper()
	args := []string{"--schema-only", "--dbname", db.DSN()}
	for _, table := range versionTables {
		args = append(args, "--exclude-table=*."+table, "--exclude-table=*."+table+"_id_seq")
	}
	out, err := client(t, "", "pg_dump", args...)
	require.NoError(t, err)
	var kept []string
	for line := range strings.Lines(out) {
		if !strings.HasPrefix(line, `\restrict `) && !strings.HasPrefix(line, `\unrestrict `) { // a new key each time
			kept = append(kept, line)
		}
	}
	return strings.Join(kept, "")
}

// client runs a program of PostgreSQL's, and returns what it has printed.
func client(t *testing.T, stdin, name string, args ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), need.Program(t, name, "postgresql-client"), args...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", name, err, out)
	}
	return string(out), nil
}

// psqlUp and psqlDown are what the help of txidem migrate print says: it prints to a pipe.
func psqlUp(t *testing.T, j job) error   { return pipe(t, j) }
func psqlDown(t *testing.T, j job) error { return pipe(t, j, "--down") }

func pipe(t *testing.T, j job, more ...string) error {
	text := on(j.db).ok(t, slices.Concat([]string{"migrate", "print"}, j.flags, more)...)
	_, err := client(t, text, "psql", "-X", "-1", "-v", "ON_ERROR_STOP=1", j.db.DSN())
	return err
}

func gooseProvider(t *testing.T, j job) *goose.Provider {
	db, err := sql.Open("pgx", j.db.DSN())
	require.NoError(t, err)
	t.Cleanup(func() { _ = db.Close() })
	provider, err := goose.NewProvider(goose.DialectPostgres, db, os.DirFS(j.dir))
	require.NoError(t, err)
	return provider
}

func gooseUp(t *testing.T, j job) error {
	_, err := gooseProvider(t, j).Up(t.Context())
	return err
}

func gooseDown(t *testing.T, j job) error {
	_, err := gooseProvider(t, j).DownTo(t.Context(), 0)
	return err
}

func ternMigrator(t *testing.T, j job) *tern.Migrator {
	conn, err := pgx.Connect(t.Context(), j.db.DSN())
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	migrator, err := tern.NewMigrator(t.Context(), conn, "public.schema_version")
	require.NoError(t, err)
	require.NoError(t, migrator.LoadMigrations(os.DirFS(j.dir)))
	return migrator
}

func ternUp(t *testing.T, j job) error   { return ternMigrator(t, j).Migrate(t.Context()) }
func ternDown(t *testing.T, j job) error { return ternMigrator(t, j).MigrateTo(t.Context(), 0) }

func golangMigrate(t *testing.T, j job) *golangmigrate.Migrate {
	m, err := golangmigrate.New("file://"+j.dir, "pgx5"+strings.TrimPrefix(j.db.DSN(), "postgres"))
	require.NoError(t, err)
	t.Cleanup(func() { _, _ = m.Close() })
	return m
}

func migrateUp(t *testing.T, j job) error   { return golangMigrate(t, j).Up() }
func migrateDown(t *testing.T, j job) error { return golangMigrate(t, j).Down() }

// atlasUp does what "atlas migrate hash" and "atlas migrate apply" do: a checksum, and a transaction for each file.
func atlasUp(t *testing.T, j job) error {
	dir, err := atlas.NewLocalDir(j.dir)
	require.NoError(t, err)
	sum, err := dir.Checksum()
	require.NoError(t, err)
	require.NoError(t, atlas.WriteSumFile(dir, sum))
	db, err := sql.Open("pgx", j.db.DSN())
	require.NoError(t, err)
	defer func() { _ = db.Close() }()
	files, err := dir.Files()
	require.NoError(t, err)
	for _, file := range files {
		if err := atlasFile(t, db, dir, file); err != nil {
			return err
		}
	}
	return nil
}

func atlasFile(t *testing.T, db *sql.DB, dir atlas.Dir, file atlas.File) error {
	tx, err := db.BeginTx(t.Context(), nil)
	require.NoError(t, err)
	defer func() { _ = tx.Rollback() }()
	driver, err := postgres.Open(tx)
	require.NoError(t, err)
	executor, err := atlas.NewExecutor(driver, dir, atlas.NopRevisionReadWriter{})
	require.NoError(t, err)
	if err := executor.Execute(t.Context(), file); err != nil {
		return err
	}
	return tx.Commit()
}
