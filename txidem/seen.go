package txidem

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// Seen reports whether this consumer has processed the message, in whichever mode. A transaction that has claimed the
// message and not committed is invisible here: this is the narrower promise of the seen-set. When the record says that
// somebody holds the message and has not processed it, Seen is ErrInFlight, and when the table is locked for longer than
// [Config.InFlightWait].
func (g *Guard) Seen(ctx context.Context, id string) (bool, error) {
	if err := g.ready(); err != nil {
		return false, err
	}
	guarded, err := checkID(id, g.cfg.RequireID)
	if err != nil || !guarded {
		return false, err
	}
	m := message{id: id}
	if m.made, err = g.timeOf(id, time.Time{}); err != nil {
		return false, err
	}
	var found record
	err = g.withRetry(ctx, func(s session) error {
		found, err = g.glance(ctx, &m, s)
		return err
	})
	if err != nil || found.state == sqlgen.RecordNone {
		return false, cmp.Or(err, g.outOfTime(found, &m))
	}
	_, err = g.verdict(found, &m, history{})
	if errors.Is(err, errClaimAgain) {
		return false, nil // it has expired
	}
	if err == nil {
		err = g.awaitReplication(ctx, m.server)
	}
	return err == nil, err
}

// Remember records the message as processed, also when it is recorded already. It waits for a transaction that has claimed
// it, as Process does, and is ErrInFlight past [Config.InFlightWait].
func (g *Guard) Remember(ctx context.Context, id string) error {
	if err := g.ready(); err != nil {
		return err
	}
	guarded, err := g.admit(ctx, id)
	if err != nil || !guarded {
		return err
	}
	if confirmed, err := g.confirm(ctx, id); err != nil || confirmed {
		return g.interruptedWrite(err)
	}
	m, err := g.untimed(id)
	if err != nil {
		return err
	}
	sent := false
	err = g.withRetry(ctx, func(s session) error {
		sent = true
		_, err := g.claimOnce(ctx, m, s.query)
		return err
	})
	switch {
	case err == nil:
		g.synchronous.Store(m.server != 0)
		return g.awaitReplication(ctx, m.server)
	case sent:
		return g.interruptedWrite(err)
	default:
		return err
	}
}

// untimed is a message that was processed, so that it does not matter whether it is too old.
func (g *Guard) untimed(id string) (*message, error) {
	made, err := g.timeOf(id, time.Time{})
	return &message{id: id, made: made, late: true}, err
}

// Forget removes the record of a processed message, so that the next delivery of it runs: an operator replays it. It first
// waits for a transaction that has claimed the message, since that record would appear after a plain DELETE had found
// nothing, and the replay would be a duplicate. Past [Config.InFlightWait], and when the record says that somebody holds the
// message, it is ErrInFlight and nothing is removed. Of a message's own handler it is ErrAlreadyClaimed.
func (g *Guard) Forget(ctx context.Context, id string) error {
	_, err := g.forgetOne(ctx, id)
	return err
}

// forgetOne is Forget, and reports whether the message was processed.
func (g *Guard) forgetOne(ctx context.Context, id string) (removed bool, err error) {
	if err := g.ready(); err != nil {
		return false, err
	}
	guarded, err := g.admit(ctx, id)
	if err != nil || !guarded {
		return false, err
	}
	m, err := g.untimed(id)
	if err != nil {
		return false, err
	}
	err = g.withRetry(ctx, func(s session) (err error) {
		if s.sql != nil {
			removed, err = g.forgetSQL(ctx, s.sql, m)
		} else {
			removed, err = g.forgetPgx(ctx, s.pgx, m)
		}
		return err
	})
	if errors.Is(err, ErrNoPartition) {
		return false, nil // and so no record
	}
	return removed && err == nil, err
}

// forgetting is READ COMMITTED whatever the session has: the claim waits for a copy in flight, and under a stricter level
// it would fail when that copy commits.
var forgetting = beginningWith(readCommitted)

func (g *Guard) forgetPgx(ctx context.Context, conn *pgxpool.Conn, m *message) (removed bool, err error) {
	t := &transaction{conn: conn}
	claimed, err := g.begin(ctx, t, &forgetting, m)
	if err != nil {
		return false, err
	}
	defer t.rollback(ctx)
	if removed, err = g.forget(ctx, m, claimed, pgxRow(t.tx)); err != nil {
		return false, err
	}
	return removed, t.commit(ctx)
}

// forget deletes what is there now that nobody can be inserting it: our own claim when there was nothing, the record of
// a processed message when there was one, which it reports. lock_timeout bounds the wait for the row.
func (g *Guard) forget(ctx context.Context, m *message, claimed bool, query queryRow) (removed bool, err error) {
	remove := func() error {
		return query(ctx, g.statements(m).Delete, g.key(m), func(row scanner) error {
			err := row.Scan(new(int))
			if errors.Is(err, pgx.ErrNoRows) {
				return nil
			}
			removed = true
			return err
		})
	}
	err = remove()
	if err == nil && g.cfg.Former != "" {
		err = remove() // what Move has copied while the first one waited for it
	}
	switch {
	case waitedInVain(err) && ctx.Err() == nil:
		return false, g.inFlight(m.id, "its record is being removed")
	case err != nil:
		return false, g.explain(ctx, "delete the record", err)
	case claimed || removed:
		return !claimed, nil
	}
	found, err := g.lookBy(ctx, m, query)
	if err != nil || found.state == sqlgen.RecordNone {
		return false, err
	}
	_, err = g.verdict(found, m, history{})
	return false, err
}

// rememberLimit bounds Remember after a handler that succeeded, since it does not end with the delivery's context.
const rememberLimit = 5 * time.Second

// WrapSeen makes a broker handler from an h that uses no transaction: it skips and acks what s has seen, and remembers
// the id once h has succeeded. The promise is narrower than that of Wrap. When the process ends between the two, or two
// copies of a message are in flight at once, h runs again; give the id to whatever h calls, as its idempotency key.
//
// An error of Seen is returned, and h is not called: running blind could double the effect. An error of Remember is not
// returned, since the work is done and a redelivery would do it again: an observer receives it. The exception is
// [ErrNotReplicated], after which a redelivery finds the record unless a failover has lost it. Remember is tried
// even when ctx ended while h was running. A message without an id runs. When h panics nothing is remembered.
//
// WrapSeen panics when s, id or h is nil, or an option is about the time of messages: a Guard has that from
// [Config.MessageTime], and a partitioned one must set it. The observer of a Guard is used when s is one.
func WrapSeen[M any](
	s Store, id func(M) string, h func(context.Context, M) error, opts ...Option,
) func(context.Context, M) error {
	if isNil(s) || id == nil || h == nil {
		panic("txidem: WrapSeen needs a store, an id function and a handler")
	}
	set := seenSetOf(s, opts)
	return func(ctx context.Context, msg M) error {
		return set.deliver(ctx, id(msg), func(ctx context.Context) error { return h(ctx, msg) })
	}
}

// seenSet is what WrapSeen and WrapClaim have of their store.
type seenSet struct {
	store     Store
	consumer  string
	tracer    Tracer
	requireID bool
	opts      options
}

// seenSetOf panics when an option does not fit.
func seenSetOf(s Store, opts []Option) seenSet {
	set := seenSet{store: s, opts: collect(nil, opts)}
	if err := set.opts.misfit(true, 0); err != nil {
		panic("txidem: a Store knows neither times nor fingerprints: use Config.MessageTime")
	}
	if g, ok := s.(*Guard); ok {
		g.mustSupport("WrapSeen", set.opts)
		set.consumer = g.cfg.Consumer
		set.tracer = g.cfg.Tracer
		set.requireID = g.cfg.RequireID
		set.opts = collect(g.cfg.Observer, opts)
	}
	return set
}

func (s seenSet) deliver(ctx context.Context, id string, h func(context.Context) error) error {
	e := delivery{tracer: s.tracer, DeliveryEvent: DeliveryEvent{Consumer: s.consumer, ID: id}}
	_, err := e.deliver(ctx, s.opts.observer, func(ctx context.Context) (Outcome, error) { return s.run(ctx, id, h, &e) })
	return err
}

func (s seenSet) run(ctx context.Context, id string, h func(context.Context) error, e *delivery) (Outcome, error) {
	guarded, err := checkID(id, s.requireID)
	if err != nil {
		return 0, err
	}
	if !guarded {
		return outcomeOf(Unguarded, e.callPlain(ctx, h))
	}
	looking, claim := e.begin(ctx, StepClaim, &e.Claim)
	defer claim.unfinished()
	seen, err := s.store.Seen(looking, id)
	outcome := Outcome(0)
	if seen {
		outcome = Duplicate
	}
	claim.end(outcome, err)
	if err != nil || seen {
		return outcomeOf(outcome, err)
	}
	if err := e.callPlain(ctx, h); err != nil {
		return 0, err
	}
	e.RememberErr = s.remember(ctx, id)
	if errors.Is(e.RememberErr, ErrNotReplicated) {
		return 0, e.RememberErr
	}
	return Processed, nil
}

func (s seenSet) remember(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rememberLimit)
	defer cancel()
	return s.store.Remember(ctx, id)
}
