// Package adoption has the examples of docs/adoption.md: handlers that run an existing data layer in txidem's transaction.
package adoption

import (
	"context"

	trmpgx "github.com/avito-tech/go-transaction-manager/drivers/pgxv5/v2"
	"github.com/avito-tech/go-transaction-manager/trm/v2"
	"github.com/avito-tech/go-transaction-manager/trm/v2/manager"
	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/integration/contrib/adoption/ledger"
	"github.com/txidem/txidem-go/integration/contrib/adoption/sqlcdb"
	"github.com/txidem/txidem-go/txidem"
)

type charge struct {
	ID, Account string
	Cents       int64
}

func chargeWithRepository(ctx context.Context, guard *txidem.Guard, c charge) (txidem.Outcome, error) {
	return guard.Process(ctx, c.ID, func(ctx context.Context, tx pgx.Tx) error {
		return ledger.NewRepository(tx).Insert(ctx, c.Account, c.Cents)
	})
}

func chargeWithSQLC(ctx context.Context, guard *txidem.Guard, queries *sqlcdb.Queries, c charge) (txidem.Outcome, error) {
	return guard.Process(ctx, c.ID, func(ctx context.Context, tx pgx.Tx) error {
		return queries.WithTx(tx).InsertCharge(ctx, sqlcdb.InsertChargeParams{Account: c.Account, Cents: c.Cents})
	})
}

// savepoints opens the manager's transactions as savepoints in tx.
func savepoints(tx pgx.Tx) trm.TrFactory {
	return func(ctx context.Context, _ trm.Settings) (context.Context, trm.Transaction, error) {
		begin := beginFunc(func() (pgx.Tx, error) { return tx.Begin(ctx) })
		// WithoutCancel keeps the manager from rolling back in its own goroutine when ctx ends.
		_, savepoint, err := trmpgx.NewTransaction(context.WithoutCancel(ctx), pgx.TxOptions{}, begin)
		return ctx, savepoint, err
	}
}

type beginFunc func() (pgx.Tx, error)

func (f beginFunc) BeginTx(context.Context, pgx.TxOptions) (pgx.Tx, error) { return f() }

func chargeWithManager(ctx context.Context, guard *txidem.Guard, service *ledger.Service, c charge) (txidem.Outcome, error) {
	return guard.Process(ctx, c.ID, func(ctx context.Context, tx pgx.Tx) error {
		return manager.Must(savepoints(tx)).Do(ctx, func(ctx context.Context) error {
			return service.Charge(ctx, c.Account, c.Cents)
		})
	})
}
