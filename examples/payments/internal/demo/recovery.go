package demo

import (
	"errors"
	"fmt"

	"github.com/txidem/txidem-go/examples/payments/internal/worker"
)

// Recovery is the outcome for the payments that a buggy release dead-lettered.
type Recovery struct {
	payments      int
	before, after snapshot // the retry
	transcript    string   // of the retry command; ends with a newline
}

// snapshot is the state of the ledger and the dead-letter table.
type snapshot struct {
	audit
	letters int // a payment that was published twice has two
}

// String describes the run for the demo's output.
func (r Recovery) String() string {
	return fmt.Sprintf(`DEAD LETTERS
A bug rejects payments above %s. After the buggy release:
  %s
The fixed worker starts, and the dead letters are retried:

%s
After the retry:
  %s
`, cents(worker.BugLimit), r.describe(r.before), r.transcript, r.describe(r.after))
}

func (r Recovery) describe(s snapshot) string {
	return fmt.Sprintf("%d charges for %d payments, %s not collected, %d dead letters", s.charges, r.payments, cents(-s.overcents), s.letters)
}

// Verdict returns nil if the retry left no letter, one charge per payment and a balanced ledger.
func (r Recovery) Verdict() error {
	switch a := r.after; {
	case r.before.letters == 0:
		return errors.New("the bug left no dead letters")
	case a.letters != 0:
		return fmt.Errorf("%d dead letters are left after the retry", a.letters)
	case a.twice != 0:
		return fmt.Errorf("the retry charged %d payments more than once", a.twice)
	case a.lost != 0:
		return fmt.Errorf("%d payments have no charge after the retry", a.lost)
	case a.unbalanced != 0:
		return fmt.Errorf("the ledger does not balance for %d charges after the retry", a.unbalanced)
	case a.overcents != 0:
		return fmt.Errorf("after the retry, the total differs from the amount ordered by %s", cents(a.overcents))
	}
	return nil
}
