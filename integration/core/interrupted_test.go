package core

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// A shutdown that interrupts a handler in the middle of a statement must not dead-letter the message.
func TestBusyTransactionAtShutdownIsRedelivered(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	ctx, shutdown := context.WithCancel(t.Context())
	defer shutdown()
	_, err := w.Guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		rows, err := tx.Query(ctx, `SELECT 1`)
		require.NoError(t, err)
		defer rows.Close()
		shutdown()
		return fixture.ErrorOf(tx.Exec(t.Context(), `SELECT 'cleanup'`))
	})
	require.ErrorIs(t, err, txidem.ErrTxBusy)
	require.Equal(t, txidem.Redeliver, txidem.Settle(err, 1).Action)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
}
