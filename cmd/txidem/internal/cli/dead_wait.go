package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/txidem/deadletter"
)

const (
	retryPoll  = 250 * time.Millisecond
	retryStall = 10 * time.Second // without progress, before a warning
)

// retryResult counts the outcomes of the marked letters.
type retryResult struct {
	Resolved    int64 `json:"resolved"` // no longer in the table: processed, a duplicate, or discarded meanwhile
	FailedAgain int64 `json:"failed_again"`
	Marked      int64 `json:"still_marked"`
}

// retryWatch follows letters by number. The filter cannot identify them later: a failed retry changes the error, and new letters
// arrive.
type retryWatch struct {
	store   *deadletter.Store
	batches [][]int64
	total   int64
}

// mark is Store.Retry, but remembers the letters. It selects them all first, so that it does not chase new ones while it writes.
func (w *retryWatch) mark(ctx context.Context, f deadletter.Filter) (int64, error) {
	_, err := selection{store: w.store, filter: f}.pages(ctx, func(page []deadletter.Letter) error {
		batch := make([]int64, len(page))
		for i, l := range page {
			batch[i] = l.ID
		}
		w.batches = append(w.batches, batch)
		return nil
	})
	for i := 0; err == nil && i < len(w.batches); i++ {
		var marked int64
		marked, err = w.store.Retry(ctx, deadletter.Filter{IDs: w.batches[i]})
		if w.total += marked; f.Progress != nil {
			f.Progress(w.total)
		}
	}
	return w.total, err
}

// wait returns when no letter is marked, or after the timeout. It polls one batch at a time, which bounds the load.
func (w *retryWatch) wait(c *cobra.Command, bar *progress, timeout time.Duration) (*retryResult, error) {
	defer bar.end()
	ctx, deadline := c.Context(), time.Now().Add(timeout)
	stall := time.NewTimer(retryStall)
	defer stall.Stop()
	var finished, done int64 // letters in the finished batches, and in all
	for pending := w.batches; len(pending) > 0 && time.Now().Before(deadline); {
		state, err := w.tallyUntil(c, deadline, pending[:1])
		if err != nil {
			return nil, err
		}
		if now := finished + int64(len(pending[0])) - state.Marked; now != done {
			done = now
			stall.Reset(retryStall)
		}
		bar.set(min(done, w.total), w.total)
		if state.Marked == 0 {
			pending, finished = pending[1:], done
			continue
		}
		select {
		case <-stall.C:
			bar.end()
			notef(c, "warning: the next letters are still marked after %s: is a consumer running for their source? "+
				"If so, look for postponed retries in its log", retryStall)
		case <-ctx.Done(): // the next query fails
		case <-time.After(retryPoll):
		}
	}
	result, err := w.tallyUntil(c, deadline, w.batches)
	if err != nil {
		return nil, err
	}
	result.Resolved = w.total - result.FailedAgain - result.Marked
	return &result, nil
}

// tallyUntil repeats tally while the database is unavailable, as the consumers repeat their retries.
func (w *retryWatch) tallyUntil(c *cobra.Command, deadline time.Time, batches [][]int64) (retryResult, error) {
	for warned := false; ; warned = true {
		r, err := w.tally(c.Context(), batches)
		if codeOf(err) != Unreachable || time.Now().After(deadline) {
			return r, err
		}
		if !warned {
			notef(c, "warning: the database is unavailable; still waiting")
		}
		time.Sleep(retryPoll)
	}
}

// tally counts the letters of these batches that are still in the table.
func (w *retryWatch) tally(ctx context.Context, batches [][]int64) (r retryResult, err error) {
	for _, batch := range batches {
		groups, err := w.store.Count(ctx, deadletter.Filter{IDs: batch})
		if err != nil {
			return r, fmt.Errorf("stopped waiting, and the remaining letters stay marked: %w", err)
		}
		for _, g := range groups {
			r.Marked, r.FailedAgain = r.Marked+g.Marked, r.FailedAgain+g.Letters-g.Marked
		}
	}
	return r, nil
}
