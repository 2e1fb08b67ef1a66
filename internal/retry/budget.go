package retry

import (
	"context"
	"math/rand/v2"
	"time"
)

// Policy is txidem.RetryPolicy with the defaults applied.
type Policy struct {
	MaxAttempts int
	MaxTime     time.Duration
}

// A pause is random, between zero and a limit. The limit starts at ShortPause, and doubles for Rerun and RetryUnavailable.
const (
	ShortPause          = 20 * time.Millisecond
	maxUnavailablePause = 250 * time.Millisecond
	maxRerunPause       = time.Second
)

// maxStale allows one retry for each statement before the handler: a connection may have lost all its prepared statements.
const maxStale = 2

// Budget tracks the retries of one delivery.
type Budget struct {
	policy    Policy
	start     time.Time
	doublings int
	stale     int
}

// Start returns the budget of a delivery that starts now.
func (p Policy) Start() Budget { return p.StartAt(time.Now()) }

// StartAt returns the budget of a delivery that started earlier.
func (p Policy) StartAt(start time.Time) Budget { return Budget{policy: p, start: start} }

// CanRerun reports whether a handler that has run the given number of times may run again.
func (b *Budget) CanRerun(attempts int) bool {
	return attempts < b.policy.MaxAttempts && time.Since(b.start) < b.policy.MaxTime
}

// Wait pauses before the next attempt. It returns false if there is none: the decision is final, the attempts are used up, or
// the pause would outlast the policy or the context.
func (b *Budget) Wait(ctx context.Context, d Decision, attempts int) bool {
	switch {
	case d == ClaimAgain:
		return true // another transaction has made progress, and the attempt notices if ctx has ended
	case d.Final(), (d == Rerun || d == RerunStale) && attempts >= b.policy.MaxAttempts:
		return false
	case d == RerunStale, d == RetryStale:
		if b.stale++; b.stale > maxStale {
			return false
		}
	}
	pause := b.Pause(d)
	if b.policy.MaxTime-time.Since(b.start) < pause {
		return false
	}
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) <= pause {
		return false
	}
	return Sleep(ctx, pause)
}

// Pause returns the length of the next pause.
func (b *Budget) Pause(d Decision) time.Duration {
	limit := ShortPause
	if d == Rerun || d == RetryUnavailable {
		limit = min(maxRerunPause, ShortPause<<min(b.doublings, 10))
		b.doublings++
	}
	if d == RetryUnavailable {
		limit = min(limit, maxUnavailablePause)
	}
	return rand.N(limit) //nolint:gosec // jitter, not a secret
}

// Sleep waits for d, and returns false if ctx has ended.
func Sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 { // under synctest, concurrent selects on expired timers can crash the race detector (Go 1.26)
		return ctx.Err() == nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return ctx.Err() == nil
	}
}
