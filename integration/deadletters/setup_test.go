package deadletters

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func TestInvalidConfig(t *testing.T) {
	t.Parallel()
	pool := testdb.New(t).Pool(t)
	for _, c := range []struct {
		field string
		cfg   *deadletter.Config
	}{
		{"Consumer", nil},
		{"Consumer", &deadletter.Config{Consumer: "a", AllConsumers: true}},
		{"Schema", &deadletter.Config{Consumer: "a", Schema: "a\n"}},
		{"MaxSize", &deadletter.Config{Consumer: "a", MaxSize: 1 << 30}},
		{"PollInterval", &deadletter.Config{Consumer: "a", PollInterval: 5}},
		{"Lease", &deadletter.Config{Consumer: "a", Lease: -time.Second}},
	} {
		_, err := deadletter.New(pool, c.cfg)
		var invalid *txidem.ConfigError
		require.ErrorAs(t, err, &invalid)
		assert.Equal(t, c.field, invalid.Field)
	}
	_, err := deadletter.New((*pgxpool.Pool)(nil), &deadletter.Config{Consumer: "a"})
	assert.ErrorContains(t, err, "needs a pool")
}

func TestStoreOfAllConsumersCannotPutOrRun(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	store := w.newStore(deadletter.Config{AllConsumers: true})
	assert.ErrorContains(t, store.Put(t.Context(), letter(1)), "set Consumer")
	assert.ErrorContains(t, store.Run(t.Context(), source, w.book()), "set Consumer")
}

// failures returns the error of every operation.
func failures(w *world, store *deadletter.Store) []error {
	ctx := w.t.Context()
	_, list := store.List(ctx, all)
	_, count := store.Count(ctx, all)
	_, retry := store.Retry(ctx, all)
	_, discard := store.Discard(ctx, all)
	return []error{store.Check(ctx), store.Put(ctx, letter(1)), store.Run(ctx, source, w.book()), list, count, retry, discard}
}

func TestMissingTable(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.exec(`DROP TABLE txidem_dead_letters`)
	for _, schema := range []string{"", "nowhere"} {
		for _, err := range failures(w, w.newStore(deadletter.Config{Consumer: "ledger", Schema: schema})) {
			require.ErrorIs(t, err, deadletter.ErrNoTable)
			assert.ErrorContains(t, err, "txidem migrate up --dead-letters")
		}
	}
}

func TestPrivileges(t *testing.T) {
	t.Parallel()
	owner := fixture.New(t)
	_, err := migrations.Apply(t.Context(), owner.Pool, withDeadLetters)
	require.NoError(t, err)
	const grant = `GRANT SELECT, INSERT, UPDATE, DELETE ON txidem_dead_letters TO {role}`
	for _, privilege := range []string{"SELECT", "INSERT", "UPDATE", "DELETE"} {
		role := owner.Role(privilege, grant, `REVOKE `+privilege+` ON txidem_dead_letters FROM {role}`)
		store, err := deadletter.New(owner.DB.Pool(t, role), &deadletter.Config{Consumer: "ledger"})
		require.NoError(t, err)
		assert.ErrorContains(t, store.Check(t.Context()), "grant USAGE on the schema, and SELECT, INSERT, UPDATE and DELETE", privilege)
	}
	role := owner.Role("app", grant, `GRANT SELECT, INSERT ON txidem_messages, effects, txidem_messages_migrations TO {role}`)
	exercise(t, worldOn(t, owner.DB, owner.DB.Pool(t, role)))
}

func TestUnusualSchemaName(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	const schema = `a "b" %s @ref $1 '; --`
	w.exec(`CREATE SCHEMA "a ""b"" %s @ref $1 '; --"`)
	_, err := migrations.Apply(t.Context(), w.pool, &migrations.Config{Schema: schema, DeadLetters: true})
	require.NoError(t, err)
	w.store = w.newStore(deadletter.Config{Consumer: "ledger", Schema: schema})
	require.NoError(t, w.store.Check(t.Context()))
	w.put(letter(1))
	assert.EqualValues(t, 1, w.retry(all))
	assert.True(t, w.only().Marked)
	assert.True(t, w.Holds(t, `SELECT count(*) = 0 FROM public.txidem_dead_letters`))
}
