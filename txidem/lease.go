package txidem

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/txidem/txidem-go/internal/handlertx"
)

// The bounds of a lease. Under a second, a moment without the network would end it; and nobody should have to wait for
// longer than a day for a message whose owner is gone.
const (
	MinLease = time.Second
	MaxLease = 24 * time.Hour
)

// ErrLeaseLost is returned when a lease has ended: its time has passed, and somebody else may work on the message. Stop
// the work, and have the message redelivered.
var ErrLeaseLost = errors.New("txidem: the lease has ended: stop the work, and have the message redelivered")

// Lease is a message that somebody works on outside of a transaction, for effects that none can hold: a mail, a call of a
// payment gateway. It ends by the server's clock, by [Lease.Confirm], or by [Lease.Release]. While it lasts, the message is
// in flight to everybody else; after that it can be had by the next one who asks, by a lease or by any other method. Nothing
// can keep an owner who was stopped for a while from going on after the end: so give the [Lease.Token] along, where the
// other side can compare it.
//
// It is safe for concurrent use. The methods of a nil *Lease, which is that of a message without an id, do nothing, nor do
// those of the zero value.
type Lease struct {
	g     *Guard
	m     message
	token int64

	mu    sync.Mutex
	until time.Time // by the server's clock
	ends  time.Time // by our own, and not later

	over    atomic.Bool  // it was confirmed or released
	confirm atomic.Int32 // confirmNone and following
}

// What has become of Lease.Confirm.
const (
	confirmNone int32 = iota // it was not called, or was refused
	confirmSent
	confirmDone
)

// Lease claims the message for d, from a second ([MinLease]) to a day ([MaxLease]). With Claimed the message is new: do its
// work, and then Complete. With Duplicate it was processed before, and with Unguarded it has no id: there is no lease. When
// somebody else has the message, Lease returns ErrInFlight: at once for a lease, and after [Config.InFlightWait] for a
// transaction. [WrapLease] does all of it.
//
// Lease needs the columns of version 3 of package migrations, UPDATE and DELETE on the table, and no [Config.Former]. It
// works with a Guard of NewSQL too.
func (g *Guard) Lease(ctx context.Context, id string, d time.Duration, opts ...Option) (*Lease, Outcome, error) {
	if err := g.ready(); err != nil {
		return nil, 0, err
	}
	var l *Lease
	e := g.delivery(id)
	o := collect(g.cfg.Observer, opts)
	outcome, err := o.observer.observe(ctx, &e.DeliveryEvent, func() (outcome Outcome, err error) {
		l, outcome, err = g.lease(ctx, id, d, &o, &e)
		return outcome, err
	})
	return l, outcome, err
}

// lease is Lease without the observer. It notes in e how it went.
func (g *Guard) lease(
	ctx context.Context, id string, d time.Duration, o *options, e *delivery,
) (_ *Lease, outcome Outcome, err error) {
	l := &Lease{g: g, m: message{id: id, leased: true}}
	ctx, claim := e.begin(ctx, StepClaim, &e.Claim)
	err = errUnfinished
	defer func() {
		claim.end(outcome, err)
		e.TooOld = l.m.late
	}()
	if err := g.leasable(d); err != nil {
		return nil, 0, err
	}
	guarded, err := g.admit(ctx, id)
	if err != nil {
		return nil, 0, err
	}
	if err := o.misfit(false, 1); err != nil {
		return nil, 0, err
	}
	if err := g.describe(&l.m, &o.facts, 0); err != nil {
		return nil, 0, err
	}
	if !guarded {
		return nil, Unguarded, nil
	}
	outcome, err = l.claim(ctx, d)
	if err != nil && l.Token() != 0 {
		l.giveUp(ctx) // it may have been granted all the same
	}
	if err != nil || outcome != Claimed {
		return nil, outcome, lasting(&l.m, err)
	}
	return l, Claimed, nil
}

// leasable says why there can be no lease of that length.
func (g *Guard) leasable(d time.Duration) error {
	if d < MinLease || d > MaxLease {
		return handlertx.Setup(fmt.Sprintf("txidem: a lease of %s: it must be from %s to %s, and can be extended",
			d, MinLease, MaxLease))
	}
	return g.extended("leases")
}

// none reports whether there is nothing that could end.
func (l *Lease) none() bool { return l == nil || l.g == nil }

// ID returns the id of the message.
func (l *Lease) ID() string {
	if l == nil {
		return ""
	}
	return l.m.id
}

// Token returns the fencing token, which is never 0 for a granted lease. A resource that rejects a token lower than the last
// one it saw for the message also rejects an owner whose lease has expired.
//
// The token is the server's clock in microseconds, raised if necessary above the token of the lease it takes over.
// It therefore keeps growing through failovers, restores and upgrades. It can be lower than an earlier one only if that
// record was removed, by Release or Forget for example, and the clock was then set back to before the earlier grant.
func (l *Lease) Token() uint64 {
	if l == nil {
		return 0
	}
	return uint64(l.fence()) //nolint:gosec // tokens are positive
}

// fence is the token as the statements have it.
func (l *Lease) fence() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.token
}

// Until returns when the lease ends, by the server's clock.
func (l *Lease) Until() time.Time {
	if l == nil {
		return time.Time{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.until
}

// Extend moves the end to d from now, unless it is later already. d has the bounds that it has in Guard.Lease. When the
// lease has ended it is ErrLeaseLost.
func (l *Lease) Extend(ctx context.Context, d time.Duration) error {
	if l.none() {
		return nil
	}
	if err := l.g.leasable(d); err != nil {
		return err
	}
	return l.extend(ctx, l.g.leases.Extend, d)
}

// Confirm records the message as processed, which makes every other copy of it a duplicate. When the lease has ended it is
// ErrLeaseLost, also when nobody has had the message since: the work may be done again, which [Lease.Complete] avoids. To
// confirm twice is no error.
func (l *Lease) Confirm(ctx context.Context) error {
	if l.none() {
		return nil
	}
	return l.finish(ctx, l.g.leases.Confirm)
}

// Complete is like Confirm, but also succeeds after the lease has expired, unless another delivery has taken the message over.
// Prefer it to Confirm: finished work is then not repeated. It waits for a takeover that is in progress.
func (l *Lease) Complete(ctx context.Context) error {
	if l.none() {
		return nil
	}
	return l.finish(ctx, l.g.leases.Complete)
}

// Release gives the message up without having processed it, so that the next delivery can have it at once. When the lease
// has ended it is ErrLeaseLost. After Confirm, and a second time, it does nothing: it can be deferred.
func (l *Lease) Release(ctx context.Context) error {
	if l.none() || l.over.Load() {
		return nil
	}
	return l.release(ctx)
}
