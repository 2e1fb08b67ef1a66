package schema

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
)

// noonClock shadows now() with a clock that starts at noon UTC. A schema that search_path lists before pg_catalog takes
// precedence over the built-in function.
const noonClock = `DO $$ BEGIN
	CREATE SCHEMA clock;
	GRANT USAGE ON SCHEMA clock TO PUBLIC;
	EXECUTE format('CREATE FUNCTION clock.now() RETURNS timestamptz STABLE RETURN pg_catalog.now() + %L::interval',
		date_trunc('day', now(), 'UTC') + interval '12 hours' - now());
	EXECUTE format('ALTER DATABASE %I SET search_path = public, clock, pg_catalog', current_database());
END $$`

// startAtNoon keeps a test that counts daily partitions from running across midnight.
func startAtNoon(t *testing.T, pool *pgxpool.Pool) {
	t.Helper()
	_, err := pool.Exec(t.Context(), noonClock)
	require.NoError(t, err)
	pool.Reset() // only new sessions get the search path
	var hour int
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT extract(hour FROM now() AT TIME ZONE 'UTC')::int`).Scan(&hour))
	require.Equal(t, 12, hour)
}
