package babelqueue_test

import (
	"testing"
	"time"

	babelqueue "github.com/babelqueue/babelqueue-go"
	postgres "github.com/babelqueue/babelqueue-go/idempotency-postgres"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// An App that changes from its store to txidem keeps the table: each finds what the other has processed.
func TestItsTable(t *testing.T) {
	db := testdb.New(t)
	s := &shop{pool: db.Pool(t)}
	store, err := postgres.New(t.Context(), db.DSN())
	require.NoError(t, err)
	defer store.Close() //nolint:errcheck // the database ends with the test
	require.NoError(t, store.Migrate(t.Context()))
	require.NoError(t, store.Remember(t.Context(), "old"))

	s.guard, err = txidem.New(s.pool, &txidem.Config{
		Consumer: "shop", Layout: txidem.LayoutBabelQueue, InFlightWait: time.Minute,
	})
	require.NoError(t, err)
	handle := txidem.Wrap(s.guard, idOf, charge)
	for _, id := range []string{"old", "new", "new"} {
		require.NoError(t, handle(t.Context(), babelqueue.Envelope{Job: urn, Meta: babelqueue.Meta{ID: id}}))
	}
	require.Equal(t, 1, s.charges(t))
	seen, err := store.Seen(t.Context(), "new")
	require.NoError(t, err)
	require.True(t, seen)
}
