package ledger

import (
	"context"

	trmpgx "github.com/avito-tech/go-transaction-manager/drivers/pgxv5/v2"
	"github.com/avito-tech/go-transaction-manager/trm/v2/manager"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Service manages its transactions with go-transaction-manager.
type Service struct {
	pool         *pgxpool.Pool
	transactions *manager.Manager
}

// NewService returns a Service that begins its transactions on pool.
func NewService(pool *pgxpool.Pool, opts ...manager.Opt) *Service {
	return &Service{pool: pool, transactions: manager.Must(trmpgx.NewDefaultFactory(pool), opts...)}
}

// Charge stores one charge. By default it joins the transaction in ctx, or begins one if there is none.
func (s *Service) Charge(ctx context.Context, account string, cents int64) error {
	return s.transactions.Do(ctx, func(ctx context.Context) error {
		return NewRepository(trmpgx.DefaultCtxGetter.DefaultTrOrDB(ctx, s.pool)).Insert(ctx, account, cents)
	})
}
