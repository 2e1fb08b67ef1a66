package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// The operations of a history with leases, beside those of other histories.
const (
	verbLease   verb = "lease"
	verbExtend  verb = "extend"
	verbConfirm verb = "confirm"
	verbRelease verb = "release"
	verbReplay  verb = "replay"
	verbPass    verb = "pass" // the time of the lease that there is passes
)

const (
	saidClaimed response = "claimed"
	saidLost    response = "lost"
)

// leaseAnswer is what an operation of such a history has said, and the token of the lease that it was about.
type leaseAnswer struct {
	said  response
	token uint64
}

// leaseRegister is the state of a message.
type leaseRegister struct {
	processed bool
	live      bool   // somebody has a lease of it, and its time has not passed
	token     uint64 // of the lease that the record is from; 0: it is from none
	last      uint64 // of the last lease that there was
}

// leaseRegisters is what the operations must look like when each of them took place at one moment.
func leaseRegisters() porcupine.Model {
	return porcupine.Model{
		Partition: byMessage,
		Init:      func() any { return leaseRegister{} },
		Step: func(state, input, output any) (bool, any) {
			s, v, answer := state.(leaseRegister), input.(request).verb, output.(leaseAnswer)
			if answer.token != 0 && v != verbLease {
				return s.stepOfOwner(v, answer)
			}
			return s.step(v, answer)
		},
	}
}

// step is an operation of somebody who has no lease. One that does nothing, since the message is in flight, can have met a
// transaction; but Seen looks at leases alone.
func (s leaseRegister) step(v verb, answer leaseAnswer) (legal bool, after any) {
	processed := leaseRegister{processed: true, last: s.last}
	switch {
	case answer.said == saidInFlight:
		return v != verbSeen || s.live, s
	case v == verbPass:
		s.live = false
		return true, s
	case s.live:
		return false, s
	case v == verbSeen:
		return s.processed == (answer.said == saidSeen), s
	case v == verbForget:
		return true, leaseRegister{last: s.last}
	case v == verbReplay, v == verbRemember && !s.processed:
		return true, processed
	case s.processed:
		return answer.said == saidDuplicate || v == verbRemember, s
	case v == verbLease:
		return answer.said == saidClaimed && answer.token > s.last,
			leaseRegister{live: true, token: answer.token, last: answer.token}
	case v == verbFail:
		return answer.said == saidFailed, s
	default:
		return answer.said == saidProcessed, processed
	}
}

// stepOfOwner is an operation of somebody who has had a lease, and may have it still.
func (s leaseRegister) stepOfOwner(v verb, answer leaseAnswer) (legal bool, after any) {
	has := s.token == answer.token && s.live
	if !has || answer.said == saidLost {
		return !has && answer.said == saidLost, s
	}
	switch v {
	case verbConfirm:
		s.processed, s.live = true, false
	case verbRelease:
		s = leaseRegister{last: s.last}
	default:
	}
	return true, s
}

// leaseClient is one client of a history, and the last lease that it had of each message.
type leaseClient struct {
	*recorder
	number int
	guard  *txidem.Guard
	leases map[string]*txidem.Lease
}

// run runs one operation and writes it down. One of an owner who has had no lease yet becomes a lease.
func (c *leaseClient) run(ctx context.Context, req request) error {
	l := c.leases[req.id]
	owners := map[verb]func() error{
		verbExtend:  func() error { return l.Extend(ctx, leaseTime) },
		verbConfirm: func() error { return l.Confirm(ctx) },
		verbRelease: func() error { return l.Release(ctx) },
	}
	operation, owns := owners[req.verb]
	if owns && l == nil {
		req.verb, owns = verbLease, false
	}
	called := time.Since(c.start)
	var answer leaseAnswer
	var err error
	if owns {
		answer, err = c.answerOwner(req, l, operation())
	} else {
		answer, err = c.ask(ctx, req)
	}
	c.add(c.number, req, answer, called)
	c.tally(answer.said)
	return err
}

func (c *leaseClient) answerOwner(req request, l *txidem.Lease, err error) (leaseAnswer, error) {
	if errors.Is(err, txidem.ErrLeaseLost) {
		return leaseAnswer{saidLost, l.Token()}, nil
	}
	if req.verb != verbExtend {
		delete(c.leases, req.id)
	}
	return leaseAnswer{saidDone, l.Token()}, err
}

// ask runs an operation that needs no lease.
func (c *leaseClient) ask(ctx context.Context, req request) (answer leaseAnswer, err error) {
	switch req.verb {
	case verbPass:
		return leaseAnswer{said: saidDone}, passLease(ctx, c.pool, req.id)
	case verbReplay:
		outcome, err := c.guard.Replay(ctx, req.id, func(context.Context, pgx.Tx) error { return nil })
		answer.said, err = answered(response(outcome.String()), err)
		return answer, err
	case verbLease:
		l, outcome, err := c.guard.Lease(ctx, req.id, leaseTime)
		if l != nil {
			c.leases[req.id] = l
		}
		said, err := answered(response(outcome.String()), err)
		return leaseAnswer{said, l.Token()}, err
	default:
		answer.said, err = perform(ctx, c.guard, req)
		return answer, err
	}
}

// recordLeases records what twelve clients do to three messages at once.
func recordLeases(t *testing.T, operations int) *recorder {
	t.Helper()
	const clients = 12
	db := testdb.New(t)
	prepare(t, db.DSN())
	r := &recorder{pool: newPool(t, db.DSN()), start: time.Now(), count: map[response]int{}}
	g := newGuard(t, r.pool)
	errs := make(chan error, clients)
	for number := range clients {
		go func() {
			var err error
			c := &leaseClient{recorder: r, number: number, guard: g, leases: map[string]*txidem.Lease{}}
			for range operations / clients {
				err = errors.Join(err, c.run(context.Background(), randomLeaseRequest()))
			}
			errs <- err
		}()
	}
	for range clients {
		require.NoError(t, <-errs)
	}
	return r
}

func randomLeaseRequest() request {
	verbs := []verb{
		verbLease, verbLease, verbLease, verbExtend, verbConfirm, verbRelease, verbPass, verbPass,
		verbProcess, verbFail, verbReplay, verbForget, verbForget, verbForget, verbRemember, verbSeen,
	}
	return request{verb: verbs[rand.IntN(len(verbs))], id: fmt.Sprint("m", rand.IntN(3))}
}

// Leases, their ends of every kind, and deliveries, replays and the seen-set among them, answer as operations that take
// place one after the other.
func TestLeaseHistoriesAreLinearizable(t *testing.T) {
	t.Parallel()
	r := recordLeases(t, 1200)
	t.Logf("%d operations: %v", len(r.all), r.count)
	for _, said := range []response{saidClaimed, saidLost, saidProcessed, saidDuplicate, saidFailed, saidInFlight} {
		require.Positive(t, r.count[said], "answers %q: the history is not worth a check", said)
	}
	require.True(t, overlap(r.all), "no two operations on one message overlapped")
	require.Equal(t, porcupine.Ok, porcupine.CheckOperationsTimeout(leaseRegisters(), r.all, await.Limit))
}

// The check finds what it is there to find.
func TestCorruptedLeaseHistoriesAreRejected(t *testing.T) {
	t.Parallel()
	type step struct {
		verb verb
		leaseAnswer
	}
	claimed := func(token uint64) step { return step{verbLease, leaseAnswer{saidClaimed, token}} }
	ended := step{verbPass, leaseAnswer{said: saidDone}}
	confirmed := func(token uint64) step { return step{verbConfirm, leaseAnswer{saidDone, token}} }
	released := func(token uint64) step { return step{verbRelease, leaseAnswer{saidDone, token}} }
	processed := step{verbProcess, leaseAnswer{said: saidProcessed}}
	for name, test := range map[string]struct {
		history []step
		want    porcupine.CheckResult
	}{
		"taken over, and confirmed":        {[]step{claimed(1), ended, claimed(2), confirmed(2)}, porcupine.Ok},
		"two owners":                       {[]step{claimed(1), claimed(2)}, porcupine.Illegal},
		"the same token again":             {[]step{claimed(1), released(1), claimed(1)}, porcupine.Illegal},
		"confirmed past the end":           {[]step{claimed(1), ended, confirmed(1)}, porcupine.Illegal},
		"confirmed by the one before":      {[]step{claimed(1), ended, claimed(2), confirmed(1)}, porcupine.Illegal},
		"released by the one before":       {[]step{claimed(1), ended, claimed(2), released(1)}, porcupine.Illegal},
		"processed while somebody has it":  {[]step{claimed(1), processed}, porcupine.Illegal},
		"processed after the confirmation": {[]step{claimed(1), confirmed(1), processed}, porcupine.Illegal},
	} {
		var history []porcupine.Operation
		for i, s := range test.history {
			history = append(history, porcupine.Operation{
				Input: request{s.verb, "m"}, Output: s.leaseAnswer, Call: int64(2 * i), Return: int64(2*i + 1),
			})
		}
		require.Equal(t, test.want, porcupine.CheckOperationsTimeout(leaseRegisters(), history, await.Limit), name)
	}
}
