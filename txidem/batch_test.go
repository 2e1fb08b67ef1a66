package txidem

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

func TestOversizedBatchIsRedelivered(t *testing.T) {
	t.Parallel()
	g, err := New(noServer{t}, &Config{Consumer: "ledger"})
	require.NoError(t, err)
	ids := slices.Repeat([]string{strings.Repeat("x", MaxID)}, MaxBatchBytes/MaxID+1)
	results := g.ProcessBatch(t.Context(), ids, func(context.Context, pgx.Tx, []int) error { return nil })
	err = results[len(ids)-1].Err
	require.ErrorContains(t, err, "use smaller batches")
	require.Equal(t, Redeliver, Settle(err, 1).Action)
	require.NoError(t, checkBatchSize(ids[1:]))

	ids = make([]string, MaxBatch+1)
	require.ErrorIs(t, checkBatchSize(ids), ErrMisuse)
	require.NoError(t, checkBatchSize(ids[1:]))
}

func TestHugeIDsAreRejectedOneByOne(t *testing.T) {
	t.Parallel()
	g, err := New(noServer{t}, &Config{Consumer: "ledger"})
	require.NoError(t, err)
	ids := slices.Repeat([]string{strings.Repeat("x", MaxBatchBytes/100)}, 101)
	for _, r := range g.ProcessBatch(t.Context(), ids, func(context.Context, pgx.Tx, []int) error { return nil }) {
		require.ErrorIs(t, r.Err, ErrInvalidID)
		require.Less(t, len(r.Err.Error()), 300)
	}
}
