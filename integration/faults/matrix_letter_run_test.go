package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// retriedLetters are the scripts of StoreRun. Together they send every statement of Store.Run.
var retriedLetters = slices.Concat(plainLetters, []script{
	{name: "error first", run: errorFirst, parts: []string{"a"}},
	{name: "outage first", run: outageFirst, parts: []string{"a"}},
	{name: "renewed lease", run: oneStatement, parts: []string{"a"}, renewed: true},
})

func outageFirst(ctx context.Context, tx pgx.Tx, s *story) error {
	if s.stumbled.CompareAndSwap(false, true) {
		return txidem.Unavailable(errors.New("the provider is down"))
	}
	return oneStatement(ctx, tx, s)
}

// runOnce lets Run poll once, and retry the letter if it gets one.
func runOnce(ctx context.Context, store *deadletter.Store, source string, handle func(context.Context, deadletter.Letter) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	polls := 0
	return store.RunSources(ctx, func() []string {
		if polls++; polls > 1 {
			stop()
		}
		return []string{source}
	}, handle)
}

var errLetterLeft = errors.New("the letter is still there")

// runLetter is one poll of a consumer. It succeeds if the letter is gone afterwards.
func runLetter(ctx context.Context, l *line, s *story) error {
	pool, lease := &renewalGate{Pool: l.pool, second: make(chan struct{})}, letterLease
	if l.script.renewed {
		lease = renewedLease
	}
	store, err := newStore(pool, lease)
	if err != nil {
		return err
	}
	wrapped := txidem.Wrap(l.guard, letterID, func(ctx context.Context, tx pgx.Tx, _ deadletter.Letter) error {
		s.runs++
		return l.runIn(ctx, tx, s)
	})
	var failure error
	s.reach(atPoll)
	defer l.shortenBlackHole(ctx)()
	err = runOnce(ctx, store, s.id, func(ctx context.Context, letter deadletter.Letter) error {
		defer s.reach(atResult)
		if l.script.renewed {
			defer pool.handling.Store(false)
			s.reach(atRenewal)
			ctx = pool.awaitRenewal(ctx)
		}
		s.reach(atClaim)
		failure = wrapped(ctx, letter)
		return failure
	})
	if err == nil {
		err = l.reviewRetry(context.WithoutCancel(ctx), s, failure)
	}
	if err != nil && !errors.Is(err, errLetterLeft) {
		return fmt.Errorf("%w: %w", errBroken, err)
	}
	return err
}

// reviewRetry checks the letter after a poll whose handler returned failure. If it is still there, it becomes due again: its lease
// expires, or the operator marks it.
func (l *line) reviewRetry(ctx context.Context, s *story, failure error) error {
	l.proxy.Release()
	if _, err := l.settle(ctx); err != nil {
		return err
	}
	state, err := l.letterState(ctx, s)
	switch {
	case err != nil:
		return err
	case state.letters == 0 && !state.effect:
		return errors.New("lost: neither a letter nor an effect")
	case state.letters == 0:
		return nil
	case state.marked == 0 && !errors.Is(failure, errNotYet):
		return fmt.Errorf("the mark is lost, although the message is not at fault: %w", failure)
	}
	if _, err := l.direct.Exec(ctx, `UPDATE txidem_dead_letters SET retry_at = now() WHERE message_id = $1`, s.id); err != nil {
		return err
	}
	return errLetterLeft
}

// renewedLease is short, because the handler waits for two thirds of it.
const renewedLease = 90 * time.Millisecond

// renewalGate is a Store's pool that allows one renewal per handler call, so that the messages on the wire do not depend on the clock.
type renewalGate struct {
	*pgxpool.Pool
	handling atomic.Bool
	renewals atomic.Int32
	second   chan struct{} // closed when the first renewal is over
}

func (g *renewalGate) Acquire(ctx context.Context) (*pgxpool.Conn, error) {
	if g.handling.Load() && g.renewals.Add(1) == 2 {
		close(g.second)
		<-ctx.Done()
	}
	return g.Pool.Acquire(ctx)
}

// awaitRenewal returns the context for the rest of the handler. If ctx ends first, the handler carries on beside the unfinished
// renewal, as it does in an adapter.
func (g *renewalGate) awaitRenewal(ctx context.Context) context.Context {
	g.handling.Store(true)
	select {
	case <-g.second:
		return ctx
	case <-ctx.Done():
		return context.WithoutCancel(ctx)
	}
}
