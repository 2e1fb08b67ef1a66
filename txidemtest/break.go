package txidemtest

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Break finds out whether a handler of yours has its effect exactly once, whatever happens to a delivery. It fails tb when a
// message has had its effect twice or not at all, or when a delivery leaves a connection or a transaction behind, and says
// after which fault, at which statement (→ is a message to the server, ← an answer), and which mistake it looks like. With
// go test -v it prints what it has done.
//
// deliver is the part of your consumer that handles one message, from the pool that it is given: make the Guard with that
// pool, a message with that id, and hand it to the handler. It is the same pool in each call, and its connections go through
// a proxy. An error has the message delivered again, and nil acks it. Deliveries may come two at a time, in goroutines of
// their own, where t.FailNow does not work: return an error. Break gives up on a delivery that has not returned 30 seconds
// after its ctx has ended.
//
// effects returns the sum of all effects so far, such as the number of rows that handlers have written: [Count] makes it
// from a query. Nobody else may change it meanwhile, so pool should be that of a database of the test's own, as
// [NewDatabase] makes it.
//
// First it delivers a message without a fault, and notes each statement and the messages of the protocol that carry it and
// its answer. Then it breaks one delivery after the other at one of these: the connection is cut before the message or after
// it; the network falls silent, or the message comes late, until the context has ended; the server ends the session, or
// refuses the statement; a copy is delivered at the same time. The message is delivered again until it is acked, and once
// more after that.
//
// If the first delivery calls ClaimTx or ClaimSQL and then fails or has no effect, Break checks whether the handler expects
// [txidem.Processed] from them: it delivers up to four more messages, with a ctx that makes the claim return another outcome.
//
// Every statement is broken. The claim, COMMIT, and the first and the last statement of the handler get each fault before
// they are carried out, after that, and around the answer. Any other gets each fault once, and one with the text of an
// earlier one, as in a loop, a single fault.
//
// In the end it holds one delivery until a copy of it has returned, which takes [txidem.Config.InFlightWait], and has the
// held one fail: a message is lost there when deliver acks [txidem.ErrInFlight]. With an InFlightWait of 30 seconds or more,
// or where copies wait for each other outside the database, that is not seen. Nor is an ack of [txidem.ErrCommitUnknown]: the
// server is never away for long enough.
//
// That is some hundred broken deliveries for a handler of a few statements, and seven for each further one, most with a new
// connection: seconds, and fewer of them on a server with fsync = off. The server has to take connections without TLS from
// this machine, with no pooler between. What a handler does under [txidem.WrapLease] or [txidem.WrapSeen] is promised at
// least once only, and Break finds the second time.
func Break(tb testing.TB, pool *pgxpool.Pool, deliver func(ctx context.Context, pool *pgxpool.Pool, id string) error,
	effects func() int,
) {
	tb.Helper()
	if pool == nil || deliver == nil || effects == nil {
		tb.Errorf("txidemtest.Break: the pool, deliver or effects is nil: it needs all of them")
		return
	}
	l, err := newLine(tb.Context(), pool)
	if err != nil {
		tb.Errorf("txidemtest.Break: %v", err)
		return
	}
	defer l.close()
	b := &breaker{given: pool, line: l, deliver: deliver, effects: effects}
	if leak := b.run(tb.Context()); leak != nil {
		tb.Errorf("txidemtest.Break: %v%v", leak, &b.table)
		return
	}
	tb.Logf("txidemtest.Break: one effect for each message%v", &b.table)
}
