package worker

import (
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/examples/payments/payment"
	"github.com/txidem/txidem-go/txidem"
)

// Mode says which handler a worker runs.
type Mode string

// The modes, which are also parts of the names of queues and schemas.
const (
	Plain         Mode = "plain"
	SeenSet       Mode = "seen"
	Transactional Mode = "tx"
	Buggy         Mode = "bug" // Transactional, but it dead-letters the payments above BugLimit
)

// Modes returns the modes that the demo compares, from the weakest to the strongest.
func Modes() []Mode { return []Mode{Plain, SeenSet, Transactional} }

// Title names the mode for people.
func (m Mode) Title() string {
	switch m {
	case Plain:
		return "No deduplication"
	case SeenSet:
		return "Seen-set (WrapSeen)"
	case Transactional:
		return "Transaction (Wrap)"
	case Buggy:
		return "Buggy release"
	}
	return string(m)
}

// MailTitle names the way in which the mode mails receipts.
func (m Mode) MailTitle() string {
	if m == Transactional {
		return "Lease (WrapLease)"
	}
	return m.Title()
}

// handler returns the handler of the mode, which charges and then mails the receipt. The guards are those of the two
// consumers.
func (m Mode) handler(pool *pgxpool.Pool, ledger, receipts *txidem.Guard, mail payment.Handler) (payment.Handler, error) {
	switch m {
	case Plain:
		return payment.InTurn(payment.Plain(pool), mail), nil
	case SeenSet:
		return payment.InTurn(payment.SeenSet(pool, ledger), payment.SeenReceipts(receipts, mail)), nil
	case Transactional:
		return payment.InTurn(payment.Transactional(ledger), payment.Receipts(receipts, mail)), nil
	case Buggy:
		return payment.InTurn(withBug(ledger), payment.Receipts(receipts, mail)), nil
	}
	return nil, fmt.Errorf("worker: unknown mode %q", string(m))
}
