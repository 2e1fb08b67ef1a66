package record

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/dbconn"
)

// ErrNoLease means that a statement found no lease with the given token.
var ErrNoLease = errors.New("txidem: no such lease")

// Term is the result of granting or extending a lease.
type Term struct {
	Token    int64
	Until    time.Time // the end by the server's clock
	Deadline time.Time // the end by the client's clock, which is never later
	Server   dbconn.ServerID
}

// SetLeaseEnd runs Leases.Grant, Extend or Revive. If the lease is gone, it returns ErrNoLease.
func (t *Table) SetLeaseEnd(
	ctx context.Context, q dbconn.Querier, query string, m *Message, token int64, d time.Duration,
) (Term, error) {
	term := Term{Deadline: time.Now().Add(d)} // not counted from the claim, which may have waited for longer than d
	var until int64
	err := q.Row(ctx, query, t.KeyArgs(m, token, d.Seconds())...).Scan(&term.Token, &until, &term.Server)
	term.Until = time.UnixMicro(until)
	return term, t.explainLease(ctx, "set the end of the lease", err)
}

// TokenFloor returns the token that a new lease must exceed, in case the expired lease that it replaces is ahead of the clock.
// It adds a random step. Otherwise a grant that was rolled back unnoticed and another worker's grant would get the same token,
// and both workers would own the lease.
func (t *Table) TokenFloor(ctx context.Context, q dbconn.Querier, m *Message) (token int64, err error) {
	if m.Stale.IsZero() {
		return 0, nil
	}
	if err := q.Row(ctx, t.Leases.Token, t.KeyArgs(m)...).Scan(&token); err != nil {
		return 0, t.Explain(ctx, "read the previous token", err)
	}
	return token + rand.N(time.Second.Microseconds()), nil //nolint:gosec // not a secret
}

// FinishLease runs Leases.Confirm or Complete, with retries. If the lease is gone, it returns ErrNoLease.
func (t *Table) FinishLease(ctx context.Context, query string, m *Message, token int64) (server dbconn.ServerID, err error) {
	err = t.Pool.Do(ctx, func(s dbconn.Session) error {
		return t.explainLease(ctx, "confirm the lease", s.Row(ctx, query, t.KeyArgs(m, token)...).Scan(&server))
	})
	return server, err
}

// ReleaseLease releases a lease, with retries. If it is already gone, it returns ErrNoLease.
func (t *Table) ReleaseLease(ctx context.Context, m *Message, token int64) error {
	retried := false
	return t.Pool.Do(ctx, func(s dbconn.Session) error {
		released, err := s.Exists(ctx, t.Leases.Release, t.KeyArgs(m, token)...)
		if err == nil && !released {
			released, err = s.Exists(ctx, t.Leases.Expire, t.KeyArgs(m, token)...)
		}
		if err == nil && !released && !retried { // on a retry, the attempt whose response was lost has released it
			return ErrNoLease
		}
		retried = true
		return t.Explain(ctx, "release the lease", err)
	})
}

func (t *Table) explainLease(ctx context.Context, operation string, err error) error {
	if errors.Is(err, pgx.ErrNoRows) {
		return ErrNoLease
	}
	return t.Explain(ctx, operation, err)
}
