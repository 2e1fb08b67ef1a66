package txidem

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"
)

// claim makes the record. When the outcome of its COMMIT is unknown, it claims again, which waits for the transaction in
// question; a lease with our token is then the one that this had made. Where the session's default is read only the claim is
// refused: the lease could not be confirmed, when the work is done.
func (l *Lease) claim(ctx context.Context, d time.Duration) (outcome Outcome, err error) {
	grant := func(s session) error {
		return s.commit(ctx, readCommitted, func(ask asker) (err error) {
			outcome, err = l.grant(ctx, ask.row, d)
			return err
		})
	}
	err = l.g.withRetry(ctx, grant)
	if errors.Is(err, ErrCommitUnknown) {
		if ctx.Err() != nil {
			return 0, l.g.interruptedWrite(withContext(ctx, "grant the lease", err))
		}
		err = l.g.withRetry(ctx, grant)
	}
	if err == nil {
		err = l.g.awaitReplication(ctx, l.m.server)
	}
	return outcomeOf(outcome, err)
}

func (l *Lease) grant(ctx context.Context, query queryRow, d time.Duration) (Outcome, error) {
	previous, err := l.previousToken(ctx, query)
	if err != nil {
		return 0, err
	}
	outcome, err := l.g.claimOnce(ctx, &l.m, query)
	if errors.Is(err, ErrInFlight) && l.Token() != 0 {
		if extended, err := l.setEnd(ctx, query, l.g.leases.Extend, l.fence(), d); err == nil {
			l.note(extended)
			return Claimed, nil
		}
	}
	if err != nil || outcome != Claimed {
		return outcome, err
	}
	l.g.synchronous.Store(l.m.server != 0)
	granted, err := l.setEnd(ctx, query, l.g.leases.Grant, previous, d)
	if err == nil {
		l.note(granted)
	}
	return Claimed, err
}

// previousToken returns the token to exceed, in case the expired record that the next claim will clear is ahead of the clock.
// It adds a random step. Otherwise a grant that was rolled back unnoticed and another worker's grant would get the same token,
// and both workers would own the lease.
func (l *Lease) previousToken(ctx context.Context, query queryRow) (token int64, err error) {
	if l.m.stale.IsZero() {
		return 0, nil
	}
	if err := query(ctx, l.g.leases.Token, l.g.key(&l.m), func(row scanner) error { return row.Scan(&token) }); err != nil {
		return 0, l.g.explain(ctx, "read the previous token", err)
	}
	return token + rand.N(MinLease.Microseconds()), nil //nolint:gosec // not a secret
}

// leaseTerm is the result of granting or extending a lease.
type leaseTerm struct {
	token  int64
	until  int64     // by the server's clock, in microseconds since 1970
	ends   time.Time // by our own
	server serverID
}

// setEnd runs a statement that sets the end. By our own clock the lease begins with the statement, and not with the claim
// before it, which may have waited for longer than d.
func (l *Lease) setEnd(ctx context.Context, query queryRow, sql string, token int64, d time.Duration) (leaseTerm, error) {
	term := leaseTerm{ends: time.Now().Add(d)}
	err := query(ctx, sql, append(l.g.key(&l.m), token, d.Seconds()), func(row scanner) error {
		return row.Scan(&term.token, &term.until, term.server.dest())
	})
	if err != nil {
		return leaseTerm{}, l.failed(ctx, "set the end of the lease", err)
	}
	return term, nil
}

func (l *Lease) note(term leaseTerm) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.token, l.until = term.token, time.UnixMicro(term.until)
	if term.ends.After(l.ends) {
		l.ends = term.ends
	}
}

// extend moves the end with the statement Extend or Revive. The new end counts once it would survive a failover.
func (l *Lease) extend(ctx context.Context, sql string, d time.Duration) error {
	var term leaseTerm
	err := l.g.withRetry(ctx, func(s session) (err error) {
		term, err = l.setEnd(ctx, s.query, sql, l.fence(), d)
		return err
	})
	if err == nil {
		err = l.awaitReplication(ctx, term.server)
	}
	if err == nil {
		l.note(term)
	}
	return err
}

// failed explains an error of a statement about the lease. When it has found no row the lease is gone.
func (l *Lease) failed(ctx context.Context, doing string, err error) error {
	if errors.Is(err, pgx.ErrNoRows) {
		return l.g.keyed(ErrLeaseLost, l.m.id)
	}
	return l.g.explain(ctx, doing, err)
}

// finish marks the message as processed with the statement Confirm or Complete.
func (l *Lease) finish(ctx context.Context, sql string) error {
	l.confirm.CompareAndSwap(confirmNone, confirmSent)
	var server serverID
	err := l.g.withRetry(ctx, func(s session) (err error) {
		server, err = l.end(ctx, s, "confirm the lease", sql)
		return err
	})
	if err == nil {
		l.over.Store(true)
		err = l.awaitReplication(ctx, server)
	}
	if err != nil {
		l.confirm.CompareAndSwap(confirmSent, confirmNone)
		return err
	}
	l.confirm.Store(confirmDone)
	return nil
}

// release gives the lease up. After a lost response, a lease that is gone was released by the earlier attempt.
func (l *Lease) release(ctx context.Context) error {
	const doing = "release the lease"
	repeated := false
	err := l.g.withRetry(ctx, func(s session) error {
		_, err := l.end(ctx, s, doing, l.g.leases.Release)
		if errors.Is(err, ErrLeaseLost) {
			_, err = l.end(ctx, s, doing, l.g.leases.Expire)
		}
		if errors.Is(err, ErrLeaseLost) && repeated {
			return nil
		}
		repeated = true
		return err
	})
	if err == nil {
		l.over.Store(true)
	}
	return err
}

// end runs a statement that returns a row when it has ended the lease.
func (l *Lease) end(ctx context.Context, s session, doing, sql string) (server serverID, err error) {
	err = s.query(ctx, sql, append(l.g.key(&l.m), l.fence()), func(row scanner) error { return row.Scan(server.dest()) })
	if err != nil {
		return 0, l.failed(ctx, doing, err)
	}
	return server, nil
}

// awaitReplication waits for a change of the lease. On Citus only the claim can return the server.
func (l *Lease) awaitReplication(ctx context.Context, server serverID) error {
	if l.g.distributed() {
		server = l.m.server
	}
	return l.g.awaitReplication(ctx, server)
}
