package txidem

import (
	"context"
	"errors"
	"time"

	"github.com/txidem/txidem-go/internal/dbconn"
)

// Store is a seen-set: the ids of the messages that one consumer has processed. [Guard] keeps it in the records that Process
// writes, and [MemoryStore] in memory. An id that has expired or was evicted runs again. Implementations must be safe for
// concurrent use.
//
// [WrapSeen] passes ids verbatim, and only those of 1 to [MaxID] bytes of UTF-8 without NUL. If called directly with an empty
// id, Seen returns false, and Remember and Forget do nothing. A Guard with RequireID rejects it instead.
type Store interface {
	// Seen reports whether the id is in the set. WrapSeen calls it once per delivery, before the handler.
	Seen(ctx context.Context, id string) (bool, error)

	// Remember adds the id, which may already be in the set. WrapSeen calls it once after the handler has succeeded, with a
	// context that has the delivery's values and its own five-second timeout.
	Remember(ctx context.Context, id string) error

	// Forget removes the id, if present, so that the next delivery runs. It is for operators: WrapSeen does not call it.
	Forget(ctx context.Context, id string) error
}

// ClaimTime is how long a claim in a [ClaimingStore] lasts unless it is released or its message is remembered.
const ClaimTime = 5 * time.Minute

// ClaimingStore is a [Store] that can also exclude concurrent deliveries. With a Guard, prefer [WrapLease], which renews its
// claims.
type ClaimingStore interface {
	Store

	// Claim reserves the message until Remember or Release is called, or [ClaimTime] has passed. It returns false if the
	// message is in the set, and [ErrInFlight] if it is already reserved. It returns true for an empty id, unless the
	// store requires ids.
	Claim(ctx context.Context, id string) (bool, error)

	// Release ends this store's claim of the message, if it has one.
	Release(ctx context.Context, id string) error
}

var (
	_ ClaimingStore = (*Guard)(nil)
	_ ClaimingStore = (*MemoryStore)(nil)
)

// WrapSeen is [Wrap] for a handler without a transaction. It skips the messages that s has seen, and remembers an id after h has
// succeeded. The effect is at-least-once: h runs again if the process dies in between, and concurrent deliveries both run. Pass
// the id to whatever h calls as an idempotency key. A message without an id always runs.
//
// If Seen fails, its error is returned and h is not called. If Remember fails, the error goes to the observer and the result is
// nil, because a redelivery would repeat the work. The exception is [ErrNotReplicated], after which a redelivery finds the
// record unless a failover has lost it. Remember is called even if ctx has ended, but not if h fails or panics.
//
// WrapSeen panics if s, id or h is nil, or if an option gives a time or fingerprint. If s is a Guard, its Observer, Tracer,
// RequireID and MessageTime apply, and a partitioned one must have MessageTime.
func WrapSeen[M any](
	s Store, id func(M) string, h func(context.Context, M) error, opts ...Option,
) func(context.Context, M) error {
	if dbconn.IsNil(s) || id == nil || h == nil {
		panic("txidem: WrapSeen needs a store, an id function and a handler")
	}
	set := mustSeenSet("WrapSeen", s, opts)
	return func(ctx context.Context, msg M) error {
		return set.deliver(ctx, id(msg), s.Seen, func(ctx context.Context) error { return h(ctx, msg) })
	}
}

// WrapClaim is [WrapSeen] for a [ClaimingStore]. It claims the message before h runs, so a concurrent delivery gets
// [ErrInFlight]. If h fails or panics, it releases the message. With a Guard, prefer [WrapLease].
//
// The claim is not renewed. After [ClaimTime], h's context is canceled with the cause [ErrLeaseLost], and another delivery can
// start. The effect is at-least-once: if the process dies or the store is unavailable after the effect, the message runs again
// once the claim has expired. A store that loses claims can let two deliveries run concurrently.
func WrapClaim[M any](
	s ClaimingStore, id func(M) string, h func(context.Context, M) error, opts ...Option,
) func(context.Context, M) error {
	if dbconn.IsNil(s) || id == nil || h == nil {
		panic("txidem: WrapClaim needs a store, an id function and a handler")
	}
	set := mustSeenSet("WrapClaim", s, opts)
	return func(ctx context.Context, msg M) error {
		c := &storeClaim{store: s, id: id(msg)}
		return set.deliver(ctx, c.id, c.claimUnlessSeen, func(ctx context.Context) error {
			return c.run(ctx, func(ctx context.Context) error { return h(ctx, msg) })
		})
	}
}

// seenSet delivers messages for WrapSeen and WrapClaim.
type seenSet struct {
	store Store
	cfg   *Config // empty unless the store is a Guard
	opts  *options
}

func mustSeenSet(wrapper string, s Store, opts []Option) seenSet {
	set := seenSet{store: s, cfg: &Config{}, opts: collect(opts)}
	mustSetUp(wrapper, set.opts.rejectGroups())
	if set.opts.validateBatch(0) != nil {
		panic("txidem: " + wrapper + " takes no options for times or fingerprints: use Config.MessageTime")
	}
	if g, ok := s.(*Guard); ok {
		mustSetUp(wrapper, g.ready())
		mustSetUp(wrapper, set.opts.supportedBy(g.table))
		set.cfg = &g.cfg
	}
	return set
}

func (s seenSet) deliver(
	ctx context.Context, id string, seen func(context.Context, string) (bool, error), handler func(context.Context) error,
) error {
	mon := newMonitor(s.cfg, id, s.opts)
	_, err := mon.deliver(ctx, func(ctx context.Context) (Outcome, error) {
		switch guarded, err := checkID(id, s.cfg.RequireID); {
		case err != nil:
			return 0, err
		case !guarded:
			return outcomeOf(Unguarded, mon.callHandler(ctx, handler))
		}
		outcome, err := mon.trace(ctx, StepClaim, func(ctx context.Context) (Outcome, error) {
			if seen, err := seen(ctx, id); err != nil || !seen {
				return 0, err
			}
			return Duplicate, nil
		})
		if err != nil || outcome == Duplicate {
			return outcome, err
		}
		return outcomeOf(Processed, s.handleAndRemember(ctx, mon, handler))
	})
	return err
}

func (s seenSet) handleAndRemember(ctx context.Context, mon *monitor, handler func(context.Context) error) error {
	if err := mon.callHandler(ctx, handler); err != nil {
		return err
	}
	ctx, cancel := dbconn.CleanupContext(ctx)
	defer cancel()
	if mon.RememberErr = s.store.Remember(ctx, mon.ID); errors.Is(mon.RememberErr, ErrNotReplicated) {
		return mon.RememberErr
	}
	return nil
}

// storeClaim is the claim of one delivery of WrapClaim.
type storeClaim struct {
	store    ClaimingStore
	id       string
	deadline time.Time // by the client's clock, and so never later than the store's
}

func (c *storeClaim) claimUnlessSeen(ctx context.Context, id string) (seen bool, err error) {
	c.deadline = time.Now().Add(ClaimTime)
	claimed, err := c.store.Claim(ctx, id)
	return !claimed, err
}

// run calls the handler, and releases the message unless it succeeds. It does not release an expired claim, because the store
// cannot tell it from a later claim by the same process.
func (c *storeClaim) run(ctx context.Context, handler func(context.Context) error) (err error) {
	if c.id == "" {
		return handler(ctx)
	}
	claimCtx, cancel := context.WithDeadlineCause(ctx, c.deadline, ErrLeaseLost)
	defer cancel()
	err = errPanicked
	defer func() {
		if err != nil && time.Now().Before(c.deadline) {
			ctx, cancel := dbconn.CleanupContext(ctx)
			defer cancel()
			_ = c.store.Release(ctx, c.id) // otherwise the claim expires
		}
	}()
	return handler(claimCtx)
}
