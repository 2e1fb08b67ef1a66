package txidem

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"
)

// ClaimTime is how long a claim of a [ClaimingStore] lasts when nobody ends it: five minutes.
const ClaimTime = 5 * time.Minute

// ClaimingStore is a [Store] that can also say who works on a message, for libraries that ask for such a pair. Where the
// choice is yours take [WrapLease], which extends its claims. It is safe for concurrent use.
type ClaimingStore interface {
	Store

	// Claim reports whether the message is the caller's, until he calls Remember or Release, or [ClaimTime] has passed. It
	// is false for a message that was remembered, and ErrInFlight while somebody else has it. An empty id is that of no
	// message: everybody can have it.
	Claim(ctx context.Context, id string) (bool, error)

	// Release gives up what this store has claimed, so that the next one can have it at once. Otherwise it does nothing.
	Release(ctx context.Context, id string) error
}

var (
	_ ClaimingStore = (*Guard)(nil)
	_ ClaimingStore = (*MemoryStore)(nil)
)

// claimed are the leases of Guard.Claim.
type claimed struct {
	mu     sync.Mutex
	leases map[string]*Lease
}

func (c *claimed) add(l *Lease) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.leases == nil {
		c.leases = map[string]*Lease{}
	}
	maps.DeleteFunc(c.leases, func(_ string, l *Lease) bool { return !time.Now().Before(l.deadline()) })
	c.leases[l.m.id] = l
}

// find returns the lease of a message, or nil.
func (c *claimed) find(id string) *Lease {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.leases[id]
}

// drop forgets a lease that has ended. The message may have another one by then.
func (c *claimed) drop(l *Lease) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l != nil && c.leases[l.m.id] == l {
		delete(c.leases, l.m.id)
	}
}

// Claim implements [ClaimingStore] by a lease.
func (g *Guard) Claim(ctx context.Context, id string) (bool, error) {
	if err := g.ready(); err != nil {
		return false, err
	}
	l, outcome, err := g.lease(ctx, id, ClaimTime, &options{}, &delivery{})
	if l != nil {
		g.claimed.add(l)
	}
	return outcome == Claimed || outcome == Unguarded, err
}

// Release implements [ClaimingStore]. After an error it can be called again.
func (g *Guard) Release(ctx context.Context, id string) error {
	if err := g.ready(); err != nil {
		return err
	}
	l := g.claimed.find(id)
	if err := g.endClaim(ctx, id, l.Release); err != nil && !errors.Is(err, ErrLeaseLost) { // which has ended by itself
		return err
	}
	g.claimed.drop(l)
	return nil
}

// endClaim ends a claim, and waits for as long as one is waited for.
func (g *Guard) endClaim(ctx context.Context, id string, end func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(ctx, g.claimTime())
	defer cancel()
	err := end(bounded)
	if err != nil && bounded.Err() != nil && ctx.Err() == nil {
		return g.stalled(id, "no answer to the end of its claim: the table is locked, or the server is unavailable")
	}
	return err
}

// confirm ends the claim of a message that was processed, and reports whether there was one that had not ended by itself.
func (g *Guard) confirm(ctx context.Context, id string) (confirmed bool, err error) {
	l := g.claimed.find(id)
	if l == nil {
		return false, nil
	}
	if err = g.endClaim(ctx, id, l.Confirm); err != nil && !errors.Is(err, ErrLeaseLost) {
		return false, err
	}
	g.claimed.drop(l)
	return err == nil, nil
}

// Claim implements [ClaimingStore]. Its error is an *IDError, or ErrInFlight.
func (s *MemoryStore) Claim(_ context.Context, id string) (bool, error) {
	if guarded, err := checkID(id, false); err != nil || !guarded {
		return err == nil, err
	}
	s.lock()
	defer s.mu.Unlock()
	if s.has(id) {
		return false, nil
	}
	now := time.Now()
	maps.DeleteFunc(s.claims, func(_ string, ends time.Time) bool { return !now.Before(ends) })
	if _, taken := s.claims[id]; taken {
		return false, &InFlightError{ID: id, Cause: "it is claimed"}
	}
	s.claims[id] = now.Add(ClaimTime)
	return true, nil
}

// Release implements [ClaimingStore]. It gives up a claim whoever has made it. Its error is nil, or an *IDError.
func (s *MemoryStore) Release(_ context.Context, id string) error {
	if guarded, err := checkID(id, false); err != nil || !guarded {
		return err
	}
	s.lock()
	defer s.mu.Unlock()
	delete(s.claims, id)
	return nil
}
