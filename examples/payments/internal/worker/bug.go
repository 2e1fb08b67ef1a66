package worker

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/examples/payments/payment"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/envelope"
)

// BugLimit is the largest amount, in cents, that the [Buggy] release charges.
const BugLimit = 15_000

// withBug is payment.Transactional with a limit that was meant to be in dollars.
func withBug(guard *txidem.Guard) payment.Handler {
	return txidem.Wrap(guard, envelope.Envelope.ID, func(ctx context.Context, tx pgx.Tx, msg envelope.Envelope) error {
		if cmd, err := payment.ParseCommand(msg); err == nil && cmd.AmountCents > BugLimit {
			return txidem.Permanent(errors.New("the amount exceeds the limit"))
		}
		return payment.Charge(ctx, tx, msg)
	}, txidem.TimeOf(envelope.Envelope.CreatedAt))
}
