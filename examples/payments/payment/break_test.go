package payment

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/envelope"
	"github.com/txidem/txidem-go/txidemtest"
)

// recorder is a test that fails on paper only.
type recorder struct {
	testing.TB
	said string
}

func (r *recorder) Errorf(format string, args ...any) { r.said += fmt.Sprintf(format, args...) }

// TestBreak has a delivery broken at each message that it exchanges with the server. Only the transactional handler charges
// exactly once all the same.
func TestBreak(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		handler func(*pgxpool.Pool, *txidem.Guard) Handler
		says    string
	}{
		"plain":         {func(p *pgxpool.Pool, _ *txidem.Guard) Handler { return Plain(p) }, "no Guard claims the message"},
		"seen-set":      {SeenSet, "is committed before the message is recorded"},
		"transactional": {func(_ *pgxpool.Pool, g *txidem.Guard) Handler { return Transactional(g) }, ""},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pool := txidemtest.NewDatabase(t, server.DSN(), nil)
			require.NoError(t, CreateTables(t.Context(), pool))
			r := &recorder{TB: t}
			txidemtest.Break(r, pool, func(ctx context.Context, pool *pgxpool.Pool, id string) error {
				guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger"})
				if err != nil {
					return err
				}
				body, err := Command{MessageID: id, Account: "customer-01", AmountCents: 250}.Encode("trace", time.Now())
				if err != nil {
					return err
				}
				msg, err := envelope.Decode(body)
				if err != nil {
					return err
				}
				return tt.handler(pool, guard)(ctx, msg)
			}, txidemtest.Count(t, pool, `SELECT count(*) FROM charges`))
			assert.Equal(t, tt.says == "", r.said == "", r.said)
			assert.Contains(t, r.said, tt.says)
		})
	}
}
