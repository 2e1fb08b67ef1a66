package batch

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// A handler may call its savepoints as it likes: nothing of a message that has failed is kept with those of the others.
func TestSavepointsOfAnyName(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	h := func(ctx context.Context, tx pgx.Tx, fresh []string) error {
		err := w.InsertAll(ctx, tx, fresh)
		if err != nil || fresh[0] != "bad" {
			return err
		}
		for _, name := range []string{"sp_0", "sp_1", "sp_2"} {
			if _, err := tx.Exec(ctx, "SAVEPOINT "+name); err != nil {
				return err
			}
		}
		return fixture.ErrPoison
	}
	results := w.DeliverBatch(h, []string{"bad", "a"}, txidem.WithSavepoints())
	require.Equal(t, "processed", results[1])
	require.Zero(t, w.Count(`SELECT count(*) FROM biz WHERE v = 'bad'`))
	w.RequireEffects(1)
}

// What a message was handed is over with its handler, also while the transaction goes on with the next message.
func TestTransactionOfOneMessageOfABatchIsKept(t *testing.T) {
	t.Parallel()
	for name, keep := range map[string]func(ctx context.Context, tx pgx.Tx) (pgx.Tx, error){
		"the transaction": func(_ context.Context, tx pgx.Tx) (pgx.Tx, error) { return tx, nil },
		"a savepoint":     func(ctx context.Context, tx pgx.Tx) (pgx.Tx, error) { return tx.Begin(ctx) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := fixture.New(t)
			var kept pgx.Tx
			h := func(ctx context.Context, tx pgx.Tx, fresh []string) (err error) {
				switch {
				case len(fresh) > 1:
					return fixture.ErrPoison
				case fresh[0] == "bad":
					kept, err = keep(ctx, tx)
					require.NoError(t, err)
					return fixture.ErrPoison
				}
				_, err = kept.Exec(ctx, `INSERT INTO biz (v) VALUES ('bad')`)
				require.ErrorIs(t, err, pgx.ErrTxClosed)
				return w.InsertAll(ctx, tx, fresh)
			}
			results := w.DeliverBatch(h, []string{"bad", "a", "b"}, txidem.WithSavepoints())
			require.Equal(t, []string{"processed", "processed"}, results[1:])
			w.RequireEffects(2)
		})
	}
}
