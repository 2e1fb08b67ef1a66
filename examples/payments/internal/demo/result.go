package demo

import (
	"fmt"

	"github.com/txidem/txidem-go/examples/payments/internal/worker"
)

// Report is everything that the demo found.
type Report struct {
	Results  []Result // one per handler
	Recovery Recovery
}

// Result is one row of the table: what a handler did with the queue.
type Result struct {
	Mode        worker.Mode // says which handler
	Messages    int         // different ones
	Deliveries  int         // to workers: copies, redeliveries and further tries count
	Kills       int         // workers killed
	AfterCommit int         // of these, between COMMIT and ack, at least (see shift.replace)
	Charges     int         // rows of the table
	Twice       int         // messages charged more than once
	Lost        int         // messages never charged
	Unbalanced  int         // charges whose ledger entries are not two that add up to zero
	Overcharged int64       // in cents: what customers paid, less what was ordered
	Receipts    Receipts    // that it mailed
	Replay      Replay      // of the transactional handler
}

// Receipts is what became of the mails.
type Receipts struct {
	Mailed int // in all
	Twice  int // messages whose receipt was mailed more than once
	Lost   int // messages without a receipt
	Killed int // of those mailed twice, messages whose worker was killed between the beginning of the mail and the ack
}

// Verdict returns nil when the transactional handler charged every message once and mailed every receipt, and otherwise an
// error that says what it did instead.
func Verdict(results []Result) error {
	for _, r := range results {
		if r.Mode == worker.Transactional {
			return r.exactlyOnce()
		}
	}
	return fmt.Errorf("the transactional handler did not run")
}

func (r Result) exactlyOnce() error {
	switch {
	case r.Twice != 0:
		return fmt.Errorf("the transactional handler charged %d messages more than once", r.Twice)
	case r.Lost != 0:
		return fmt.Errorf("the transactional handler lost %d messages", r.Lost)
	case r.Charges != r.Messages:
		return fmt.Errorf("the transactional handler made %d charges for %d messages", r.Charges, r.Messages)
	case r.Unbalanced != 0:
		return fmt.Errorf("the transactional handler's ledger does not balance for %d charges", r.Unbalanced)
	case r.Overcharged != 0:
		return fmt.Errorf("the transactional handler's total differs from the amount ordered by %s", cents(r.Overcharged))
	case r.Receipts.Lost != 0:
		return fmt.Errorf("%d charges have no receipt", r.Receipts.Lost)
	case r.Receipts.Twice != r.Receipts.Killed:
		return fmt.Errorf("%d receipts were sent more than once, but killed workers explain only %d", r.Receipts.Twice,
			r.Receipts.Killed)
	case r.Replay.Charged != 0:
		return fmt.Errorf("the transactional handler charged %d messages again after their retention", r.Replay.Charged)
	}
	return nil
}

// cents renders an amount, with a dot before its last two digits.
func cents(n int64) string {
	sign := ""
	if n < 0 {
		sign, n = "-", -n
	}
	return fmt.Sprintf("%s%d.%02d", sign, n/100, n%100)
}
