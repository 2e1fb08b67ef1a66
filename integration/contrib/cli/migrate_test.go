package cli

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/migrations"
)

// Two operators take back the second step at once: one does, and the other does not go on to the first, which is the table.
func TestTwoTakeBackAStep(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	on(db).downTo(t, 2)
	handler, err := pool.Begin(t.Context())
	require.NoError(t, err)
	defer handler.Rollback(t.Context()) //nolint:errcheck // it only has to end
	_, err = handler.Exec(t.Context(), `LOCK TABLE txidem_messages IN ROW EXCLUSIVE MODE`)
	require.NoError(t, err)

	codes := make(chan int)
	for range 2 {
		go func() { codes <- on(db).run(t, "migrate", "down", "--lock-timeout", "1m").code }()
	}
	await.Until(t, "one that waits for the other", func() bool {
		var one bool // waits for the other, which waits for the handler
		err := pool.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND NOT granted
			AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))`).Scan(&one)
		return err == nil && one
	})
	require.NoError(t, handler.Rollback(t.Context()))
	assert.Equal(t, []int{0, 6}, slices.Sorted(slices.Values([]int{<-codes, <-codes})))
	state, err := migrations.Status(t.Context(), pool, nil)
	require.NoError(t, err)
	assert.Equal(t, 1, state.Current)
}

// A deployment that runs migrate up as an unprivileged role still starts when an optional step is new.
func TestMigrateUpWarnsOfASkippedStep(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	on(db).downTo(t, 3)
	app := newRole(t, db, pool)
	alter(t, pool, `REVOKE CREATE ON SCHEMA public FROM PUBLIC`, `GRANT SELECT ON txidem_messages_migrations TO `+app.role)
	app.fails(t, 0, []string{"migrate", "up"}, "warning", "42501")
}

func TestStatusListsOptionalStepsSeparately(t *testing.T) {
	t.Parallel()
	db, _ := migrated(t, nil)
	cli := on(db)
	cli.downTo(t, 3)
	assert.Regexp(t, `up to date\noptional.*0004_horizon`, cli.ok(t, "migrate", "status"))
	cli.downTo(t, 2)
	status := cli.object(t, 1, "migrate", "status")
	assert.Equal(t, []any{"0003_leases"}, status["pending"])
	assert.Equal(t, []any{"0004_horizon"}, status["optional"])
}

func TestMigrateDeadLetters(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	cli, step := on(db), []any{"0005_dead_letters"}
	assert.Equal(t, "txidem schema is at version 4: up to date\n", cli.ok(t, "migrate", "status"))
	assert.Equal(t, step, cli.object(t, 1, "migrate", "status", "--dead-letters")["pending"])
	assert.Equal(t, step, cli.object(t, 0, "migrate", "up", "--dead-letters", "--dry-run")["steps"])
	assert.Equal(t, step, cli.object(t, 0, "migrate", "up", "--dead-letters")["steps"])
	assert.EqualValues(t, 5, cli.object(t, 0, "migrate", "status", "--dead-letters")["current"])
	assert.Equal(t, "txidem schema is at version 4: up to date\n", cli.ok(t, "migrate", "status"))
	assert.NotContains(t, cli.ok(t, "migrate", "print"), "dead_letters")
	assert.Len(t, cli.object(t, 0, "migrate", "print", "--dead-letters", "--after", "4")["files"], 1)

	fillLetters(t, pool, 1)
	cli.rejects(t, 3, "migrate down --dead-letters", "still contains dead letters", "txidem dead stats")
	assert.Equal(t, "1 letter discarded\n", cli.ok(t, "dead", "discard", "--all"))
	assert.Equal(t, step, cli.object(t, 0, "migrate", "down", "--dead-letters")["steps"])
	assert.True(t, db.Holds(t, `SELECT to_regclass('txidem_dead_letters') IS NULL`))
}
