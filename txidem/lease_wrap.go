package txidem

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// WrapLease makes a broker handler from an h whose effect no transaction can hold: a mail, a call of a payment gateway. It
// leases each message for d before h runs, so that of two copies one runs, extends the lease while h is at work, however
// long, and confirms it when h has succeeded. After an error or a panic of h it releases the message, so that a redelivery
// runs at once. When the process dies, the message is free again d later at the latest: that is what d is for, and half a
// minute a good one.
//
// The effect happens at least once, and a second time only when the process ends, or loses the database, between the effect
// and the confirmation. For that case give [Lease.ID] along as the idempotency key of whatever h calls, and [Lease.Token]
// where it can be compared. Neither the renewals nor the confirmation depend on ctx. If the lease expires, h's context ends
// with ErrLeaseLost as its cause. If h succeeds anyway, the message is confirmed unless another delivery has taken it over.
//
// A message without an id runs with a nil *Lease. WrapLease panics when g, id or h is nil, d is out of bounds, an option
// does not fit, or the Guard has [LayoutBabelQueue], [Config.Former], or partitions and no source of message times.
// The result is safe for concurrent use if h is.
func WrapLease[M any](
	g *Guard, d time.Duration, id func(M) string, h func(context.Context, *Lease, M) error, opts ...Option,
) func(context.Context, M) error {
	if g == nil || id == nil || h == nil {
		panic("txidem: WrapLease needs a guard, an id function and a handler")
	}
	if err := g.leasable(d); err != nil {
		panic(err.Error())
	}
	o := collect(nil, opts)
	g.mustSupport("WrapLease", o)
	facts := factsFor[M]("WrapLease", o)
	return func(ctx context.Context, msg M) error {
		run := func(ctx context.Context, l *Lease) error { return h(ctx, l, msg) }
		return g.underLease(ctx, id(msg), d, run, collect(g.cfg.Observer, facts.of(msg, opts)))
	}
}

// underLease delivers one message, and tells the observer.
func (g *Guard) underLease(
	ctx context.Context, id string, d time.Duration, h func(context.Context, *Lease) error, o options,
) error {
	if err := g.ready(); err != nil {
		return err
	}
	e := g.delivery(id)
	_, err := e.deliver(ctx, o.observer, func(ctx context.Context) (Outcome, error) {
		l, outcome, err := g.lease(ctx, id, d, &o, &e)
		switch {
		case outcome == Unguarded:
			return outcomeOf(Unguarded, e.callPlain(ctx, func(ctx context.Context) error { return h(ctx, nil) }))
		case outcome != Claimed:
			return outcome, err
		default:
			return outcomeOf(Processed, l.run(ctx, d, &e, h))
		}
	})
	return err
}

// run calls h while the lease is kept, and ends the lease.
func (l *Lease) run(ctx context.Context, d time.Duration, e *delivery, h func(context.Context, *Lease) error) error {
	defer l.giveUp(ctx)                   // after a failure, or a panic; does nothing after Confirm
	if !time.Now().Before(l.deadline()) { // the grant's commit was slow, so another delivery may have the message by now
		if err := l.extend(ctx, l.g.leases.Revive, d); err != nil {
			return err
		}
	}
	working, stop := l.keep(ctx, d)
	defer stop()
	holding := &held{Context: working, g: l.g, id: l.m.id, leased: true}
	err := e.call(holding, func() error { return h(holding, l) })
	stop()
	switch lost := context.Cause(working); {
	case errors.Is(lost, ErrLeaseLost) && err != nil:
		return fmt.Errorf("%w: %w", err, lost)
	case err != nil, l.confirm.Load() == confirmDone: // by h: its record may have been removed since, to have it run again
		return err
	default:
		return l.settle(ctx, d)
	}
}

// settle confirms, whatever has become of ctx, for the rest of the lease and endLimit more. When there is no
// answer for a third of d, and then for twice as long each time, it asks again: the connection may have gone silent, and
// another one may not. It does the same when the server is away for longer than [Config.Retry] waits for it.
func (l *Lease) settle(ctx context.Context, d time.Duration) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(time.Until(l.deadline()), 0)+endLimit)
	defer cancel()
	answered, err := l.confirmWithin(ctx, d/3)
	for patience := 2 * d / 3; !answered && sleep(ctx, firstPause); patience = min(2*patience, MaxLease) {
		answered, err = l.confirmWithin(ctx, patience)
	}
	if !answered {
		err = l.g.interruptedWrite(err)
	}
	if err == nil || errors.Is(err, ErrNotReplicated) {
		return err
	}
	if ctx.Err() != nil && !errors.Is(err, ErrLeaseLost) { // its time is over, and there was none left to ask in
		err = fmt.Errorf("%w: %w", l.g.keyed(ErrLeaseLost, l.m.id), err)
	}
	return fmt.Errorf("%w: the handler had succeeded, and a redelivery will run it again", err)
}

// confirmWithin confirms, and reports whether there was an answer in time, be it a refusal.
func (l *Lease) confirmWithin(ctx context.Context, limit time.Duration) (answered bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err = l.Complete(ctx)
	return err == nil || ctx.Err() == nil && !serverAway(err), err
}

// giveUp releases the lease if it can. Otherwise it ends by itself.
func (l *Lease) giveUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endLimit)
	defer cancel()
	_ = l.Release(ctx)
}

// deadline is when the lease ends by our own clock, at the latest.
func (l *Lease) deadline() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ends
}

// keep extends the lease until stop is called, even after ctx ends, and returns a context that ends with the lease. stop
// waits for an extension that is under way.
func (l *Lease) keep(ctx context.Context, d time.Duration) (working context.Context, stop func()) {
	working, cancel := context.WithCancelCause(ctx)
	keeping, quit := context.WithCancel(context.WithoutCancel(ctx))
	kept := make(chan struct{})
	go func() {
		defer close(kept)
		cancel(l.extendWhile(keeping, d))
		l.reviveWhile(keeping, d)
	}()
	return working, func() {
		cancel(context.Canceled)
		quit()
		<-kept
	}
}

// extendWhile extends the lease when a third of it has passed, and tries again until it has ended. Without an answer it
// waits for another third, so that a connection that has gone silent leaves time for another one.
func (l *Lease) extendWhile(keeping context.Context, d time.Duration) error {
	for sleep(keeping, l.untilRenewal(d)) {
		bounded, cancel := context.WithTimeout(keeping, min(time.Until(l.deadline()), d/3))
		err := l.Extend(bounded, d)
		cancel()
		confirm, lost := l.confirm.Load(), errors.Is(err, ErrLeaseLost)
		switch {
		case confirm == confirmDone: // by the handler itself, which may have more to do: there is nothing left to extend
			<-keeping.Done()
		case lost && confirm == confirmNone:
			return l.g.keyed(ErrLeaseLost, l.m.id)
		case !time.Now().Before(l.deadline()):
			return l.unextended(err)
		}
	}
	return keeping.Err()
}

// reviveWhile keeps duplicates away from a handler that runs on after its lease has expired, unless one has taken over.
func (l *Lease) reviveWhile(keeping context.Context, d time.Duration) {
	for sleep(keeping, l.untilRenewal(d)) && !l.over.Load() {
		bounded, cancel := context.WithTimeout(keeping, d)
		err := l.extend(bounded, l.g.leases.Revive, d)
		cancel()
		if errors.Is(err, ErrLeaseLost) {
			return
		}
	}
}

func (l *Lease) untilRenewal(d time.Duration) time.Duration {
	return max(time.Until(l.deadline())-2*d/3, d/30)
}

// unextended says why a lease has ended that nobody has taken away, be it that no connection was to be had.
func (l *Lease) unextended(err error) error {
	lost := l.g.keyed(ErrLeaseLost, l.m.id)
	if err == nil || errors.Is(err, ErrLeaseLost) {
		return lost
	}
	return fmt.Errorf("%w: it could not be extended: %w", lost, err)
}
