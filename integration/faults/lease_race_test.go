package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// resource is what the owners of one key write to. It takes a write from whoever has a token that is not lower than the
// greatest it has seen, as the documentation of Lease.Token has it. It is safe for concurrent use.
type resource struct {
	id string

	mu       sync.Mutex
	changed  *sync.Cond
	seen     uint64 // the greatest token of a write
	writers  []int  // the leases whose writes were taken, in their order
	granted  uint64 // the greatest token that somebody was given with a lease
	owners   int    // the leases that there were
	finished []int  // the leases that were confirmed
	stopped  bool   // the test has failed
}

func newResource(id string) *resource {
	r := &resource{id: id}
	r.changed = sync.NewCond(&r.mu)
	return r
}

// write reports whether the write was taken.
func (r *resource) write(token uint64, lease int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if token < r.seen {
		return false
	}
	r.seen = token
	r.writers = append(r.writers, lease)
	r.changed.Broadcast()
	return true
}

// awaitNext waits for the first write of a later owner. It reports false when there will be none.
func (r *resource) awaitNext(token uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.seen <= token && len(r.finished) == 0 && !r.stopped {
		r.changed.Wait()
	}
	return r.seen > token
}

// grant notes the token of a new lease, and returns how many there were until now.
func (r *resource) grant(token uint64) (owners int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.granted = max(r.granted, token)
	r.owners++
	return r.owners
}

// lastGranted returns the greatest token of the leases so far.
func (r *resource) lastGranted() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.granted
}

func (r *resource) finish(lease int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.finished = append(r.finished, lease)
	r.changed.Broadcast()
}

func (r *resource) stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = true
	r.changed.Broadcast()
}

func (r *resource) open() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.finished) == 0 && !r.stopped
}

// requireOneAtATime asserts that no owner was let in again after another one, that one alone has confirmed, and that he
// was the last to write.
func (r *resource) requireOneAtATime(t *testing.T) {
	t.Helper()
	turns := slices.Compact(slices.Clone(r.writers))
	last := turns[len(turns)-1]
	slices.Sort(turns)
	require.Len(t, slices.Compact(slices.Clone(turns)), len(turns), "%s: interleaved writes of %v", r.id, r.writers)
	require.Equal(t, []int{last}, r.finished, "%s: the leases that were confirmed, after writes of %v", r.id, r.writers)
}

// leaseTime is for how long the tests take leases. None of them waits for the end: they move it into the past.
const leaseTime = time.Hour

// leaseRace is workers that want the same few keys.
type leaseRace struct {
	side   *pgxpool.Pool // looks at the database, and moves its time
	keys   []*resource
	leases atomic.Int64

	mu     sync.Mutex
	counts map[string]int
}

func (r *leaseRace) count(what string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[what]++
}

// pick returns a key that nobody has confirmed yet, or nil.
func (r *leaseRace) pick() *resource {
	for _, i := range rand.Perm(len(r.keys)) {
		if r.keys[i].open() {
			return r.keys[i]
		}
	}
	return nil
}

// pass ends the lease that a key has now, whoever owns it, as time does.
func (r *leaseRace) pass(ctx context.Context, id string) error { return passLease(ctx, r.side, id) }

func passLease(ctx context.Context, pool *pgxpool.Pool, id string) error {
	_, err := pool.Exec(ctx, `UPDATE txidem_messages SET lease_until = lease_until - interval '1 day'
		WHERE message_id = $1 AND processed_at IS NULL AND lease_until > clock_timestamp()`, id)
	return err
}

// leaseWorkers are the workers of one process: they share a pool.
type leaseWorkers struct {
	race  *leaseRace
	guard *txidem.Guard
	wire  *wire
}

// work takes leases until every key is confirmed. After an error everybody stops.
func (w *leaseWorkers) work(ctx context.Context) error {
	for {
		key := w.race.pick()
		if key == nil {
			return nil
		}
		if err := w.try(ctx, key); err != nil {
			for _, key := range w.race.keys {
				key.stop()
			}
			return fmt.Errorf("%s: %w", key.id, err)
		}
	}
}

// try asks for a key, and works on it. Now and then the time of a lease passes that was met.
func (w *leaseWorkers) try(ctx context.Context, key *resource) error {
	before := key.lastGranted()
	l, outcome, err := w.guard.Lease(ctx, key.id, leaseTime)
	switch {
	case errors.Is(err, txidem.ErrInFlight):
		w.race.count("in flight")
		if rand.IntN(20) == 0 {
			return w.race.pass(ctx, key.id)
		}
		return nil
	case err != nil || outcome == txidem.Duplicate:
		return err
	case l.Token() <= before:
		return fmt.Errorf("token %d, after one of %d", l.Token(), before)
	}
	o := &leaseOwner{leaseWorkers: w, key: key, Lease: l, number: int(w.race.leases.Add(1))}
	if key.grant(l.Token()) > troubledOwners {
		return o.finishes(ctx)
	}
	return o.fails()(ctx)
}

// leaseOwner is a worker that has a lease.
type leaseOwner struct {
	*leaseWorkers
	*txidem.Lease
	key    *resource
	number int
}

// troubledOwners is how many owners each key has before the first who may finish.
const troubledOwners = 8

// fails draws how an owner comes to leave its key unfinished.
func (o *leaseOwner) fails() func(context.Context) error {
	fates := []func(context.Context) error{o.crashes, o.oversleeps, o.isOvertaken, o.givesUp}
	return fates[rand.IntN(len(fates))]
}

func (o *leaseOwner) write() bool { return o.key.write(o.Token(), o.number) }

// finishes does its work in two steps, and confirms it. When one of them was refused, so must the confirmation be.
func (o *leaseOwner) finishes(ctx context.Context) error {
	begun, done := o.write(), o.write()
	err := o.Confirm(ctx)
	switch {
	case errors.Is(err, txidem.ErrLeaseLost):
		o.race.count("lost at work")
		return nil
	case err != nil:
		return err
	case !begun || !done:
		return errors.New("confirmed, and a later owner had written")
	}
	o.key.finish(o.number)
	return nil
}

// crashes ends in the middle of the work, and a connection with it.
func (o *leaseOwner) crashes(context.Context) error {
	o.write()
	if o.wire.cutOne() {
		o.race.count("crashed")
	}
	return nil
}

// oversleeps goes on past the end as if nothing had happened. Whether its write is taken depends on whether there is
// another owner yet.
func (o *leaseOwner) oversleeps(ctx context.Context) error {
	o.write()
	if err := o.race.pass(ctx, o.key.id); err != nil {
		return err
	}
	o.write()
	o.race.count("overslept")
	return o.requireLost(ctx)
}

// isOvertaken is stopped for so long that the next owner is at work when it goes on.
func (o *leaseOwner) isOvertaken(ctx context.Context) error {
	o.write()
	if err := o.race.pass(ctx, o.key.id); err != nil {
		return err
	}
	next := o.key.awaitNext(o.Token())
	if taken := o.write(); taken && next {
		return errors.New("a stale owner wrote after the next one")
	}
	if next {
		o.race.count("overtaken")
	}
	return o.requireLost(ctx)
}

// requireLost asserts that an owner whose time is over is told so by everything that it may do.
func (o *leaseOwner) requireLost(ctx context.Context) error {
	for doing, err := range map[string]error{"confirm": o.Confirm(ctx), "extend": o.Extend(ctx, leaseTime)} {
		if !errors.Is(err, txidem.ErrLeaseLost) {
			return fmt.Errorf("%s past the end: want ErrLeaseLost, got %v", doing, err) //nolint:errorlint // nil as well
		}
	}
	return nil
}

// givesUp releases the key, or finds that it has lost it.
func (o *leaseOwner) givesUp(ctx context.Context) error {
	o.write()
	if err := o.Release(ctx); err != nil && !errors.Is(err, txidem.ErrLeaseLost) {
		return err
	}
	o.race.count("released")
	return nil
}

// zones are the time zones of the processes. They change how a session writes times, and must not change times.
var zones = []string{"UTC", "Pacific/Kiritimati", "Pacific/Pago_Pago", "Asia/Kathmandu"}

func newLeaseRace(t *testing.T, keys int) (*leaseRace, []*leaseWorkers) {
	t.Helper()
	db := testdb.New(t)
	r := &leaseRace{side: db.Pool(t), counts: map[string]int{}}
	for i := range keys {
		r.keys = append(r.keys, newResource(fmt.Sprint("key-", i)))
	}
	var processes []*leaseWorkers
	for _, zone := range zones {
		w := &leaseWorkers{race: r, wire: newWire()}
		w.guard = newGuard(t, newPool(t, db.DSN(), w.wire.through, func(c *pgxpool.Config) {
			c.ConnConfig.RuntimeParams["timezone"] = zone
		}), func(c *txidem.Config) { c.Retry.MaxTime = await.Limit }) // connections break all the time
		processes = append(processes, w)
	}
	return r, processes
}

// A hundred workers race for the leases of twenty keys. They crash, oversleep, are overtaken, or give up, and connections
// break under them. A resource that checks tokens never lets an owner in again after a later one, each later lease has a
// greater token, and each key is confirmed by exactly one owner, who is the last to write.
func TestLeaseRace(t *testing.T) {
	t.Parallel()
	const workers, keys = 100, 20
	r, processes := newLeaseRace(t, keys)
	errs := make(chan error, workers)
	for i := range workers {
		go func() { errs <- processes[i%len(processes)].work(context.Background()) }()
	}
	var err error
	for range workers {
		err = errors.Join(err, <-errs)
	}
	require.NoError(t, err)
	t.Logf("%d leases of %d keys: %v", r.leases.Load(), keys, r.counts)
	for _, what := range []string{"in flight", "crashed", "overslept", "overtaken", "released"} {
		require.Positive(t, r.counts[what], "owners or workers: %s", what)
	}
	for _, key := range r.keys {
		key.requireOneAtATime(t)
		var token uint64
		require.NoError(t, r.side.QueryRow(t.Context(),
			`SELECT lease_token FROM txidem_messages WHERE message_id = $1 AND processed_at IS NOT NULL`, key.id).Scan(&token))
		require.Equal(t, key.seen, token, "%s: the record is that of the owner who confirmed", key.id)
	}
}
