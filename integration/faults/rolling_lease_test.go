package faults

import (
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

// lease takes a message and leases it: for a long time, to be confirmed when others have met the lease; or for a short one,
// and does no more about it, as a process that has died. It reports whether the message could be had.
func (f *fleet) lease(d time.Duration) bool {
	f.t.Helper()
	message, ok := f.q.take()
	if !ok {
		return false
	}
	l, outcome, err := f.guard.Lease(f.t.Context(), messageID(message), d)
	switch {
	case errors.Is(err, txidem.ErrInFlight):
		f.q.nack(message)
		return false
	case !assert.NoError(f.t, err) || outcome == txidem.Duplicate:
		f.q.ack(message)
		return false
	case d == txidem.MinLease:
		f.seen.count(leasesGivenUp)
		f.q.nack(message)
	default:
		f.leased[message] = l
	}
	return true
}

// confirmLeases makes the effects of the leased messages.
func (f *fleet) confirmLeases() {
	f.t.Helper()
	for message, l := range f.leased {
		err := pgx.BeginFunc(f.t.Context(), f.side, func(tx pgx.Tx) error { return transfer(f.t.Context(), tx, l.ID()) })
		require.NoError(f.t, err)
		require.NoError(f.t, l.Confirm(f.t.Context()))
		f.seen.count(leasesConfirmed)
		f.q.ack(message)
		delete(f.leased, message)
	}
}

// end has the last copies delivered, and looks at what is there. All workers are those of before by then. Where the owner of
// a lease is gone they leave the message in flight, however long ago the lease has ended, until free is called.
func (f *fleet) end(free func()) {
	f.t.Helper()
	f.confirmLeases()
	for !f.lease(txidem.MinLease) && !f.t.Failed() {
	}
	f.q.close()
	const over = `SELECT count(*) > 0 FROM txidem_messages WHERE processed_at IS NULL AND lease_until < now()`
	waitFor(f.t, f.side, over)
	met := f.seen.of(before + leasedMessage)
	await.Until(f.t, "workers that leave it in flight", func() bool { return f.seen.of(before+leasedMessage) > met+fleetSize })
	waitFor(f.t, f.side, over)
	free()
	f.running.Wait()
	f.audit()
}

// bringOneBack has a worker of today take the leased messages over.
func (f *fleet) bringOneBack() { f.instances[0].version.Store(after) }

// deleteLeases is what the migration says about going back for good.
func (f *fleet) deleteLeases() {
	_, err := f.side.Exec(f.t.Context(), `DELETE FROM txidem_messages WHERE processed_at IS NULL`)
	require.NoError(f.t, err)
}

// audit asserts that each thing has happened that was to happen, and that each message has one effect and one record.
func (f *fleet) audit() {
	f.t.Helper()
	swept, err := f.guard.Sweep(f.t.Context(), txidem.SweepOptions{Pause: time.Nanosecond})
	require.NoError(f.t, err)
	f.seen.add(expiredMet, int(f.expired-swept.Deleted))
	acked, deliveries := f.q.counts()
	f.t.Logf("%d messages, %d deliveries: %v", acked, deliveries, f.seen.counts)

	happened := []string{sessionsEnded, bothAtOnce, leasesConfirmed, leasesGivenUp, expiredMet, before + leasedMessage}
	for _, version := range []string{before, after} {
		happened = append(happened, version+killed)
		for _, way := range ways {
			happened = append(happened, version+": processed by "+way, version+": duplicate by "+way)
		}
	}
	for _, what := range happened {
		require.Positive(f.t, f.seen.of(what), what)
	}
	report.injected(transactional, rolled, underLoad, f.seen.of(sessionsEnded)+f.seen.of(before+killed)+f.seen.of(after+killed))
	requireExactlyOnce(f.t, rolled, f.db.Pool(f.t), f.q.ackedIDs())
	f.db.Invariant(f.t)
}
