package deadletters

import (
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
)

const hasTable = `SELECT to_regclass('txidem_dead_letters') IS NOT NULL`

func TestMigrationIsOptIn(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	pool, ctx := db.Pool(t), t.Context()
	require.False(t, db.Holds(t, hasTable))
	before, err := migrations.Status(ctx, pool, nil)
	require.NoError(t, err)
	state, err := migrations.Status(ctx, pool, withDeadLetters)
	require.NoError(t, err)
	assert.Equal(t, "txidem schema is at version 4 of 5: 1 to apply", state.String())

	for _, want := range []string{"txidem schema migrated from version 4 to 5", "txidem schema is at version 5: nothing to do"} {
		report, err := migrations.Apply(ctx, pool, withDeadLetters)
		require.NoError(t, err)
		assert.Equal(t, want, report.String())
	}
	after, err := migrations.Status(ctx, pool, nil)
	require.NoError(t, err)
	assert.Equal(t, before, after, "an instance without DeadLetters sees no change")
}

func TestDownKeepsLetters(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.put(letter(1))
	_, err := migrations.Down(t.Context(), w.pool, withDeadLetters)
	require.ErrorContains(t, err, "retry_or_discard_all_dead_letters_first")

	report, err := migrations.Down(t.Context(), w.pool, nil)
	require.NoError(t, err)
	require.Equal(t, 3, report.To)
	report, err = migrations.Apply(t.Context(), w.pool, withDeadLetters)
	require.NoError(t, err)
	require.Equal(t, 5, report.To)
	w.only()

	w.exec(`DELETE FROM txidem_dead_letters`)
	report, err = migrations.DownFrom(t.Context(), w.pool, withDeadLetters, 5)
	require.NoError(t, err)
	assert.Equal(t, 4, report.To)
	assert.False(t, w.Holds(t, hasTable))
}

func TestRecordTablesOfEveryLayoutShareTheTable(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	pool := db.Pool(t)
	var migrating sync.WaitGroup
	for i, cfg := range []migrations.Config{{}, {}, {PartitionBy: migrations.Day}, {BabelQueue: true}} {
		cfg.Table, cfg.DeadLetters = "records"+strconv.Itoa(i), true
		migrating.Go(func() {
			report, err := migrations.Apply(t.Context(), pool, &cfg)
			assert.NoError(t, err)
			assert.Equal(t, 5, report.To)
		})
	}
	migrating.Wait()
	assert.True(t, db.Holds(t, hasTable))
}

// Without DeadLetters, Apply skips step 4 in both cases and succeeds.
func TestApplyDoesNotSkipTheTable(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	_, err := migrations.Down(t.Context(), w.Pool, nil)
	require.NoError(t, err)
	limited := w.DB.Pool(t, w.Role("app", `GRANT SELECT ON txidem_messages_migrations TO {role}`))
	_, err = migrations.Apply(t.Context(), limited, withDeadLetters)
	require.ErrorContains(t, err, "permission denied")

	w.Exec(`CREATE PUBLICATION everything FOR ALL TABLES`)
	_, err = migrations.Apply(t.Context(), w.Pool, withDeadLetters)
	require.ErrorContains(t, err, "DeadLetters requires step 4")
	assert.False(t, w.DB.Holds(t, hasTable))
}
