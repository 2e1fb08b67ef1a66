package txidemtest_test

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidemtest"
)

// subject is a test whose end the test decides.
type subject struct {
	testing.TB
	failed   bool
	said     string
	cleanups []func()
}

func (s *subject) Helper()          {}
func (s *subject) Failed() bool     { return s.failed }
func (s *subject) Cleanup(f func()) { s.cleanups = append(s.cleanups, f) }
func (s *subject) say(text string)  { s.said += text + "\n" }

func (s *subject) Logf(format string, args ...any) { s.say(fmt.Sprintf(format, args...)) }

func (s *subject) Errorf(format string, args ...any) {
	s.failed = true
	s.say(fmt.Sprintf(format, args...))
}

func (s *subject) Fatalf(format string, args ...any) {
	s.Errorf(format, args...)
	panic(s)
}

// run returns false when body has ended the subject.
func (s *subject) run(body func()) (whole bool) {
	defer func() {
		if ended := recover(); ended != nil && ended != s {
			panic(ended)
		}
	}()
	body()
	return true
}

func (s *subject) end() {
	for _, f := range slices.Backward(s.cleanups) {
		f()
	}
}

// A database is dropped with its test, unless that has failed: then it is there, and the log says its name.
func TestNewDatabaseIsKeptForAFailure(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	for _, failed := range []bool{false, true} {
		s := &subject{TB: t, failed: failed}
		pool := txidemtest.NewDatabase(s, db.DSN(), nil)
		name := pool.Config().ConnConfig.Database
		require.NotEqual(t, db.Name(), name)
		s.end()
		var there bool
		exists := db.Pool(t).QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM pg_database WHERE datname = $1)`, name)
		require.NoError(t, exists.Scan(&there))
		require.Equal(t, failed, there)
		if failed {
			require.Regexp(t, regexp.MustCompile("database "+name+" on .* is kept"), s.said)
			_, err := db.Pool(t).Exec(t.Context(), "DROP DATABASE "+name)
			require.NoError(t, err)
		} else {
			require.Empty(t, s.said)
		}
	}
}

// A connection that a test has not given back is its failure, and not an endless wait.
func TestNewDatabaseFindsALostConnection(t *testing.T) {
	t.Parallel()
	s := &subject{TB: t}
	pool := txidemtest.NewDatabase(s, testdb.New(t).DSN(), nil)
	conn, err := pool.Acquire(t.Context())
	require.NoError(t, err)
	name := conn.Conn().Config().Database
	s.end()
	require.Contains(t, s.said, "not released to the pool: 1")
	conn.Release()
	_, err = testdb.New(t).Pool(t).Exec(t.Context(), "DROP DATABASE "+name+" WITH (FORCE)")
	require.NoError(t, err)
}

func TestNewDatabaseWithoutAServer(t *testing.T) {
	t.Parallel()
	s := &subject{TB: t}
	require.False(t, s.run(func() { txidemtest.NewDatabase(s, "host=127.0.0.1 port=1 password=secret", nil) }))
	require.Contains(t, s.said, "txidemtest.NewDatabase: create a database: ")
	require.NotContains(t, s.said, "secret")
}

// Records and leases age, in every layout.
func TestAge(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		layout txidem.Layout
		table  *migrations.Config
	}{
		"plain":      {txidem.LayoutPlain, &migrations.Config{Table: "mine"}},
		"partitions": {txidem.LayoutPartitioned, &migrations.Config{Table: "mine", PartitionBy: migrations.Day}},
		"BabelQueue": {txidem.LayoutBabelQueue, &migrations.Config{BabelQueue: true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pool := txidemtest.NewDatabase(t, testdb.New(t).DSN(), tt.table)
			if tt.layout == txidem.LayoutPartitioned {
				_, err := migrations.Maintain(t.Context(), pool, tt.table, migrations.MaintainOptions{})
				require.NoError(t, err)
			}
			now := time.Now()
			guard, err := txidem.New(pool, &txidem.Config{
				Consumer: "ledger", Table: tt.table.Table, Layout: tt.layout, Retention: 24 * time.Hour,
				MessageTime: func(string) (time.Time, bool) { return now, true },
			})
			require.NoError(t, err)
			process := func() string {
				outcome, err := guard.Process(t.Context(), "m", func(context.Context, pgx.Tx) error { return nil })
				require.NoError(t, err)
				return outcome.String()
			}
			require.Equal(t, txidem.Processed.String(), process())
			txidemtest.Age(t, pool, tt.table, 23*time.Hour)
			require.Equal(t, txidem.Duplicate.String(), process())
			txidemtest.RequireProcessed(t, guard, "m")
			txidemtest.Age(t, pool, tt.table, 2*time.Hour)
			txidemtest.RequireNotProcessed(t, guard, "m")
			require.Equal(t, txidem.Processed.String(), process())
		})
	}
}

// A lease ends when it has aged by its length.
func TestAgeOfALease(t *testing.T) {
	t.Parallel()
	pool := txidemtest.NewDatabase(t, testdb.New(t).DSN(), nil)
	guard, err := txidem.New(pool, &txidem.Config{Consumer: "receipts"})
	require.NoError(t, err)
	_, _, err = guard.Lease(t.Context(), "m", time.Hour)
	require.NoError(t, err)
	_, _, err = guard.Lease(t.Context(), "m", time.Hour)
	require.ErrorIs(t, err, txidem.ErrInFlight)
	txidemtest.Age(t, pool, nil, time.Hour+time.Minute)
	_, outcome, err := guard.Lease(t.Context(), "m", time.Hour)
	require.NoError(t, err)
	require.Equal(t, txidem.Claimed, outcome)
}

func TestRequireSaysWhatIsRecorded(t *testing.T) {
	t.Parallel()
	store, err := txidem.NewMemoryStore(&txidem.MemoryConfig{})
	require.NoError(t, err)
	s := &subject{TB: t}
	require.False(t, s.run(func() { txidemtest.RequireProcessed(s, store, "m") }))
	require.NoError(t, store.Remember(t.Context(), "m"))
	require.False(t, s.run(func() { txidemtest.RequireNotProcessed(s, store, "m") }))
	require.Equal(t, `message "m" is not recorded as processed: its next delivery runs the handler
message "m" is recorded as processed: its next delivery is a duplicate
`, s.said)
}
