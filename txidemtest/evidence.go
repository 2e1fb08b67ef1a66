package txidemtest

import (
	"context"
	"slices"
	"time"
)

// evidence is what a delivery that nothing had disturbed did. The handler does the same when it is disturbed.
type evidence struct {
	sent     []statement // by the pool that the delivery was given
	outside  []string    // the last statement of every other session that was at work meanwhile
	borrowed bool        // the pool that Break was called with was used
}

// watch begins to look at what goes past the line. The func that it returns adds what did.
func (b *breaker) watch(ctx context.Context) (look func() (evidence, error), err error) {
	var since time.Time
	if err := b.line.direct.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&since); err != nil {
		return nil, err
	}
	acquired := b.given.Stat().AcquireCount()
	return func() (e evidence, err error) {
		e.borrowed = b.given.Stat().AcquireCount() != acquired
		err = b.line.direct.QueryRow(ctx, `SELECT coalesce(array_agg(query), '{}') FROM pg_stat_activity
			WHERE datname = current_database() AND backend_type = 'client backend' AND query_start >= $1::timestamptz
			AND application_name NOT IN ($2::text, $3::text)`, since, b.line.name, lookers+b.line.name).Scan(&e.outside)
		e.sent = b.trace.take()
		return e, err
	}, nil
}

// claim returns the index of the claim, or -1.
func (e evidence) claim() int {
	for i, s := range e.sent {
		if s.claims() {
			return i
		}
	}
	return -1
}

// guarded reports whether a Guard began a transaction of the delivery: it marks those without a claim too.
func (e evidence) guarded() bool {
	return slices.ContainsFunc(e.sent, statement.marks)
}

// pipelined reports whether COMMIT travels with the statements of the handler, or each of them commits by itself.
func (e evidence) pipelined() bool {
	for _, s := range e.sent {
		if s.part() == atCommit {
			return false
		}
	}
	return true
}
