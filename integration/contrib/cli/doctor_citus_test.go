package cli

import (
	"os"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/migrations"
)

// A table that Citus has distributed is known as such.
func TestDoctorOnCitus(t *testing.T) {
	dsn := os.Getenv("TXIDEM_CITUS_DSN")
	if dsn == "" {
		t.Skip("needs TXIDEM_CITUS_DSN, an empty database of a coordinator with workers")
	}
	c := call{env: []string{"TXIDEM_DSN=" + dsn}}
	pool, err := pgxpool.New(t.Context(), dsn)
	require.NoError(t, err)
	defer pool.Close()
	_, err = migrations.Apply(t.Context(), pool, nil)
	require.NoError(t, err)
	c.requireSilence(t)
	alter(t, pool, `SELECT create_distributed_table('txidem_messages', 'message_id')`)
	c.requireSilence(t)
}
