package txidemtest

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// returnLimit is how long a delivery may go on when its context has ended: a Guard may take ten seconds to find out what
// became of a COMMIT, and longer with an InFlightWait of more than five.
const returnLimit = 30 * time.Second

// errNoReturn ends a run: what has not returned may still have an effect.
var errNoReturn = errors.New("deliver did not return")

// returning returns what f does, or errNoReturn when it never will.
func returning(ctx context.Context, f func() error) error {
	result := make(chan error, 1)
	go func() {
		defer close(result)
		result <- f()
	}()
	var late <-chan time.Time
	for ended := ctx.Done(); ; {
		select {
		case err, returned := <-result:
			if !returned {
				return fmt.Errorf("%w: its goroutine exited, probably through t.FailNow; return an error instead", errNoReturn)
			}
			return err
		case <-ended:
			ended, late = nil, time.After(returnLimit)
		case <-late:
			return fmt.Errorf("%w within %v after its context was done: pass ctx to every blocking call",
				errNoReturn, returnLimit)
		}
	}
}
