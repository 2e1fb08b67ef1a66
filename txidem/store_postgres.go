package txidem

import (
	"context"
	"errors"
	"maps"
	"sync"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/record"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// Seen reports whether this consumer has processed the message, through any API. It does not see an uncommitted claim. It
// returns [ErrInFlight] if the message is leased, or if the table is locked for longer than [Config.InFlightWait].
func (g *Guard) Seen(ctx context.Context, id string) (bool, error) {
	m, err := g.admit(context.Background(), id, noOptions) // a lookup cannot wait for its own handler, so that may call it
	if err != nil || !m.Guarded() {
		return false, err
	}
	var found record.Record
	err = g.table.Pool.Do(ctx, func(s dbconn.Session) (err error) {
		found, err = g.table.Peek(ctx, s.Querier, &m.Message)
		return g.inFlightIfStalled(id, "the lookup", err)
	})
	if err != nil {
		return false, err
	}
	g.standbys.Note(found.Server)
	if found.State == sqlgen.RecordNone {
		return false, m.checkAge(found)
	}
	if _, err = m.verdict(found, history{}); errors.Is(err, fault.ErrClaimAgain) {
		return false, nil // it has expired
	}
	if err == nil {
		err = g.standbys.Await(ctx, m.Server)
	}
	return err == nil, err
}

// Remember records the message as processed, unless it already is. Like Process, it waits up to [Config.InFlightWait] for a
// transaction that has claimed the message, and then returns [ErrInFlight].
func (g *Guard) Remember(ctx context.Context, id string) error {
	m, err := g.admit(ctx, id, noOptions)
	if err != nil || !m.Guarded() {
		return err
	}
	if confirmed, err := g.endClaim(ctx, id, (*Lease).Confirm); err != nil || confirmed {
		return g.standbys.InterruptedWrite(err)
	}
	m.AnyAge = true // it has been processed
	sent := false
	err = g.table.Pool.Do(ctx, func(s dbconn.Session) error {
		sent = true
		_, err := m.claim(ctx, s.Querier, record.Joined, history{})
		return err
	})
	switch {
	case err == nil:
		g.standbys.Note(m.Server)
		return g.standbys.Await(ctx, m.Server)
	case sent:
		return g.standbys.InterruptedWrite(err)
	default:
		return err
	}
}

// Claim implements [ClaimingStore] with a [Lease].
func (g *Guard) Claim(ctx context.Context, id string) (bool, error) {
	if err := g.ready(); err != nil {
		return false, err
	}
	l, outcome, err := g.lease(ctx, id, ClaimTime, noOptions, &monitor{})
	if l != nil {
		g.leases.add(l)
	}
	return outcome == Claimed || outcome == Unguarded, err
}

// Release implements [ClaimingStore]. It can be called again after an error.
func (g *Guard) Release(ctx context.Context, id string) error {
	if err := g.ready(); err != nil {
		return err
	}
	_, err := g.endClaim(ctx, id, (*Lease).Release)
	return err
}

// endClaim confirms or releases the lease that Claim took. It returns false if there is none, or if it had expired.
func (g *Guard) endClaim(ctx context.Context, id string, end func(*Lease, context.Context) error) (ended bool, err error) {
	l := g.leases.find(id)
	if l == nil {
		return false, nil
	}
	err = dbconn.WithTimeout(ctx, g.table.ClaimTimeout(), func(ctx context.Context) error { return end(l, ctx) })
	if err = g.inFlightIfStalled(id, "the update of its lease", err); err != nil && !errors.Is(err, ErrLeaseLost) {
		return false, err
	}
	g.leases.remove(l)
	return err == nil, nil
}

func (g *Guard) inFlightIfStalled(id, request string, err error) error {
	if errors.Is(err, dbconn.ErrNoResponse) {
		return g.inFlight(id, fault.ErrOutage, "no response to "+request+": the table is locked, or the server is unavailable")
	}
	return err
}

// leaseSet holds the leases of Guard.Claim.
type leaseSet struct {
	mu   sync.Mutex
	byID map[string]*Lease
}

func (s *leaseSet) add(l *Lease) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byID == nil {
		s.byID = map[string]*Lease{}
	}
	maps.DeleteFunc(s.byID, func(_ string, l *Lease) bool { return l.remaining() <= 0 })
	s.byID[l.ID()] = l
}

func (s *leaseSet) find(id string) *Lease {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byID[id]
}

// remove removes l, unless the message has a newer lease.
func (s *leaseSet) remove(l *Lease) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byID[l.ID()] == l {
		delete(s.byID, l.ID())
	}
}
