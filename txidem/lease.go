package txidem

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/record"
)

// The limits of a lease's duration. A shorter one would not survive a brief network interruption, and a longer one would block
// the message of a crashed worker for too long.
const (
	MinLease = time.Second
	MaxLease = 24 * time.Hour
)

// Lease reserves a message for an effect outside a transaction, such as an email or a call to a payment gateway. Other
// deliveries get [ErrInFlight] until the lease is confirmed, released, or expires by the server's clock. A paused owner can
// continue after that, so pass [Lease.Token] to any resource that can check it.
//
// A Lease is safe for concurrent use. The methods of a nil *Lease, which an unguarded message has, and of the zero value do nothing.
type Lease struct {
	m message

	mu   sync.Mutex
	term record.Term

	ended   atomic.Bool  // it was confirmed or released
	confirm atomic.Int32 // one of the constants below
}

const (
	confirmNone int32 = iota // not requested, or failed
	confirmSent
	confirmDone
)

// Lease reserves a message for d, which must be from [MinLease] to [MaxLease]. If the outcome is [Claimed], do the work and call
// [Lease.Complete]. For [Duplicate] and [Unguarded], the lease is nil. It returns [ErrInFlight] immediately if the message is
// leased, and after [Config.InFlightWait] if a transaction has claimed it. [WrapLease] manages the lease for you.
//
// Leases need schema version 3, and UPDATE and DELETE on the table. They cannot be used with [Config.Former].
func (g *Guard) Lease(ctx context.Context, id string, d time.Duration, opts ...Option) (*Lease, Outcome, error) {
	if err := g.ready(); err != nil {
		return nil, 0, err
	}
	var l *Lease
	o := collect(opts)
	mon := newMonitor(&g.cfg, id, o)
	outcome, err := mon.observe(ctx, func(ctx context.Context) (outcome Outcome, err error) {
		l, outcome, err = g.lease(ctx, id, d, o, mon)
		return outcome, err
	})
	return l, outcome, err
}

// lease is Lease without the call of the observer.
func (g *Guard) lease(ctx context.Context, id string, d time.Duration, o *options, mon *monitor) (*Lease, Outcome, error) {
	l := &Lease{}
	outcome, err := mon.trace(ctx, StepClaim, func(ctx context.Context) (_ Outcome, err error) {
		if err := checkLease(g.table, d); err != nil {
			return 0, err
		}
		if l.m, err = g.admit(ctx, id, o); err != nil || !l.m.Guarded() {
			return outcomeOf(Unguarded, err)
		}
		return l.acquire(ctx, d)
	})
	mon.TooOld = l.m.AnyAge
	if outcome != Claimed {
		return nil, outcome, err
	}
	return l, Claimed, nil
}

func checkLease(t *record.Table, d time.Duration) error {
	if d < MinLease || d > MaxLease {
		return handlertx.Setup(fmt.Sprintf("txidem: the lease duration is %s: it must be from %s to %s", d, MinLease, MaxLease))
	}
	return t.Require(layout.Leases)
}

// acquire commits the lease. It keeps the session's access mode, so that a read-only default fails now and not after the work.
func (l *Lease) acquire(ctx context.Context, d time.Duration) (outcome Outcome, err error) {
	g := l.m.g
	l.m.Leased = true
	err = g.table.Pool.WriteIdempotent(ctx, dbconn.ReadCommitted, func(q dbconn.Querier) (err error) {
		outcome, err = l.grant(ctx, q, d)
		return err
	})
	switch {
	case err == nil:
		err = g.standbys.Await(ctx, l.m.Server)
	case errors.Is(err, ErrCommitUnknown) && ctx.Err() != nil:
		err = g.standbys.InterruptedWrite(fault.Wrap(ctx, "grant the lease", err))
	}
	if err != nil && l.Token() != 0 {
		l.abandon(ctx) // it may have been granted
	}
	return outcomeOf(outcome, l.m.FinalError(err))
}

// grant claims the message and sets the lease's end. After an unknown COMMIT, it recognizes its own lease by the token.
func (l *Lease) grant(ctx context.Context, q dbconn.Querier, d time.Duration) (Outcome, error) {
	t := l.m.g.table
	floor, err := t.TokenFloor(ctx, q, &l.m.Message)
	if err != nil {
		return 0, err
	}
	outcome, err := l.m.claim(ctx, q, record.Joined, history{})
	if errors.Is(err, ErrInFlight) && l.Token() != 0 {
		if term, err := t.SetLeaseEnd(ctx, q, t.Leases.Extend, &l.m.Message, l.current().Token, d); err == nil {
			l.update(term)
			return Claimed, nil
		}
	}
	if outcome != Claimed {
		return outcome, err
	}
	l.m.g.standbys.Note(l.m.Server)
	term, err := t.SetLeaseEnd(ctx, q, t.Leases.Grant, &l.m.Message, floor, d)
	if err != nil {
		return 0, l.lostIfGone(err)
	}
	l.update(term)
	return Claimed, nil
}

// ID returns the message id.
func (l *Lease) ID() string {
	if l == nil {
		return ""
	}
	return l.m.ID
}

// Token returns the fencing token, which is never 0 for a granted lease. A resource that rejects a token lower than the last
// one it saw for the message also rejects an owner whose lease has expired.
//
// The token is the server's clock in microseconds, raised if necessary above the token of the lease it takes over.
// It therefore keeps growing through failovers, restores and upgrades. It can be lower than an earlier one only if that
// record was removed, by Release or Forget for example, and the clock was then set back to before the earlier grant.
func (l *Lease) Token() uint64 {
	return uint64(l.current().Token) //nolint:gosec // tokens are positive
}

// Until returns when the lease expires, by the server's clock.
func (l *Lease) Until() time.Time { return l.current().Until }

// Extend makes the lease last for at least d from now. d has the same limits as in [Guard.Lease]. It returns [ErrLeaseLost] if
// the lease has expired.
func (l *Lease) Extend(ctx context.Context, d time.Duration) error {
	if l.ID() == "" {
		return nil
	}
	if err := checkLease(l.m.g.table, d); err != nil {
		return err
	}
	return l.extend(ctx, l.m.g.table.Leases.Extend, d)
}

// Confirm records the message as processed. It can be called more than once. It returns [ErrLeaseLost] if the lease has
// expired, even if no other delivery has taken the message over; [Lease.Complete] avoids that.
func (l *Lease) Confirm(ctx context.Context) error {
	if l.ID() == "" {
		return nil
	}
	return l.finish(ctx, l.m.g.table.Leases.Confirm)
}

// Complete is like Confirm, but also succeeds after the lease has expired, unless another delivery has taken the message over
// or a sweep has deleted the lease. Prefer it to Confirm: finished work is then not repeated. It waits for a takeover in progress.
func (l *Lease) Complete(ctx context.Context) error {
	if l.ID() == "" {
		return nil
	}
	return l.finish(ctx, l.m.g.table.Leases.Complete)
}

// Release gives up an unprocessed message, so that the next delivery can run immediately. It returns [ErrLeaseLost] if the
// lease has expired. After Confirm, Complete or Release it does nothing, so it can be deferred.
func (l *Lease) Release(ctx context.Context) error {
	if l.ID() == "" || l.ended.Load() {
		return nil
	}
	if err := l.m.g.table.ReleaseLease(ctx, &l.m.Message, l.current().Token); err != nil {
		return l.lostIfGone(err)
	}
	l.ended.Store(true)
	return nil
}

// abandon tries to release the lease, even after ctx has ended. If that fails, the lease expires.
func (l *Lease) abandon(ctx context.Context) {
	ctx, cancel := dbconn.CleanupContext(ctx)
	defer cancel()
	_ = l.Release(ctx)
}

// extend runs the statement Extend or Revive. The new end counts once it would survive a failover.
func (l *Lease) extend(ctx context.Context, query string, d time.Duration) error {
	var term record.Term
	err := l.m.g.table.Pool.Do(ctx, func(s dbconn.Session) (err error) {
		term, err = l.m.g.table.SetLeaseEnd(ctx, s.Querier, query, &l.m.Message, l.current().Token, d)
		return err
	})
	if err != nil {
		return l.lostIfGone(err)
	}
	if err := l.awaitReplication(ctx, term.Server); err != nil {
		return err
	}
	l.update(term)
	return nil
}

// finish runs the statement Confirm or Complete.
func (l *Lease) finish(ctx context.Context, query string) error {
	l.confirm.CompareAndSwap(confirmNone, confirmSent)
	server, err := l.m.g.table.FinishLease(ctx, query, &l.m.Message, l.current().Token)
	if err = l.lostIfGone(err); err == nil {
		l.ended.Store(true)
		err = l.awaitReplication(ctx, server)
	}
	if err != nil {
		l.confirm.CompareAndSwap(confirmSent, confirmNone)
		return err
	}
	l.confirm.Store(confirmDone)
	return nil
}

func (l *Lease) awaitReplication(ctx context.Context, server dbconn.ServerID) error {
	if l.m.g.table.Layout.Sharded { // only the claim can return the server
		server = l.m.Server
	}
	return l.m.g.standbys.Await(ctx, server)
}

func (l *Lease) lostIfGone(err error) error {
	if errors.Is(err, record.ErrNoLease) {
		return l.m.withKey(ErrLeaseLost)
	}
	return err
}

func (l *Lease) current() record.Term {
	if l == nil {
		return record.Term{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.term
}

// remaining returns the time until the lease can expire, by the client's clock.
func (l *Lease) remaining() time.Duration { return time.Until(l.current().Deadline) }

func (l *Lease) update(term record.Term) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if term.Deadline.Before(l.term.Deadline) {
		term.Deadline = l.term.Deadline
	}
	l.term = term
}
