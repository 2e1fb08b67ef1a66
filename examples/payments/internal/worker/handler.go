package worker

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/examples/payments/payment"
	"github.com/txidem/txidem-go/txidem/envelope"
)

// newHandler puts the handler together. Charges and receipts have a guard each.
func (w *worker) newHandler(ctx context.Context, pool *pgxpool.Pool, cfg Config) (payment.Handler, error) {
	ledger, err := NewGuard(ctx, pool, cfg.Schema, Ledger)
	if err != nil {
		return nil, fmt.Errorf("worker: create the guard for charges: %w", err)
	}
	receipts, err := NewGuard(ctx, pool, cfg.Schema, Receipts)
	if err != nil {
		return nil, fmt.Errorf("worker: create the guard for receipts: %w", err)
	}
	mailer := payment.Mailer{Server: cfg.MailServer, From: "shop@example.com"}
	return cfg.Mode.handler(pool, ledger, receipts, w.mailing(mailer.Receipt))
}

// mailing tells the parent before it mails, and pauses after that: the mail server's answer is on its way. A worker that is
// killed there has mailed, and nothing records it.
func (w *worker) mailing(mail payment.Handler) payment.Handler {
	return func(ctx context.Context, msg envelope.Envelope) error {
		Report{Stage: Mailing, Text: msg.ID()}.write(w.reports)
		err := mail(ctx, msg)
		w.pause()
		return err
	}
}
