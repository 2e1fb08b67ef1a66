package faults

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// letterStage is how far a dead letter has come. Each dead-letter mode takes it from one stage to the next under a fault. The
// steps before and after that bypass the proxy.
type letterStage int

const (
	unstored letterStage = iota + 1
	stored
	marked
	deleted
)

// plainLetters are the scripts of StorePut and StoreRetry, which do not call the handler.
var plainLetters = []script{
	{name: "no effect yet", run: oneStatement, parts: []string{"a"}},
	{name: "effect committed", run: oneStatement, parts: []string{"a"}, committed: true},
}

var withDeadLetters = &migrations.Config{DeadLetters: true}

// letterLease is too long to be renewed or to expire during a delivery.
const letterLease = time.Hour

func newStore(db txidem.DB, lease time.Duration) (*deadletter.Store, error) {
	return deadletter.New(db, &deadletter.Config{
		Consumer: consumer, Lease: lease, PollInterval: time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	})
}

func mustStore(t *testing.T, db txidem.DB) *deadletter.Store {
	t.Helper()
	store, err := newStore(db, letterLease)
	require.NoError(t, err)
	return store
}

// letterOf returns a message's letter. Each has its own source, so that lines never retry each other's.
func letterOf(id string) deadletter.Letter {
	return deadletter.Letter{Source: id, Ref: "1", MessageID: id, Body: []byte(id), Error: "broken", Attempts: 1}
}

func letterID(l deadletter.Letter) string { return string(l.Body) }

// putLetter is a consumer that gives up on a message, and acks it once Put has succeeded.
func putLetter(ctx context.Context, l *line, s *story) error {
	s.reach(atPut)
	defer l.shortenBlackHole(ctx)()
	return l.store.Put(ctx, letterOf(s.id))
}

// markLetter is an operator who repeats Retry until it succeeds.
func markLetter(ctx context.Context, l *line, s *story) error {
	s.reach(atMark)
	defer l.shortenBlackHole(ctx)()
	n, err := l.store.Retry(ctx, deadletter.Filter{Source: s.id})
	if err == nil && n != 1 {
		return fmt.Errorf("%w: Retry marked %d letters", errBroken, n)
	}
	return err
}

// shortenBlackHole cuts a swallowed connection at the deadline under -short. Otherwise the Store ends the wait itself, which takes
// five seconds for a COMMIT or for the result of a retry.
func (l *line) shortenBlackHole(ctx context.Context) (stop func() bool) {
	return context.AfterFunc(ctx, func() {
		if testing.Short() {
			l.proxy.Release()
		}
	})
}

// leaveLetter sets up what a dead-letter mode starts from.
func (l *line) leaveLetter(t *testing.T, s *story) {
	t.Helper()
	if l.script.committed {
		require.NoError(t, l.directHandler(t, s)(t.Context(), letterOf(s.id)))
		s.runs = 0
	}
	l.advance(t, s, unstored, l.mode.letter)
}

// advance takes the story's letter from one stage to a later one, without faults.
func (l *line) advance(t *testing.T, s *story, from, to letterStage) {
	t.Helper()
	for stage := from; stage < to; stage++ {
		ctx, store := t.Context(), mustStore(t, l.direct)
		switch stage {
		case unstored:
			require.NoError(t, store.Put(ctx, letterOf(s.id)))
		case stored:
			require.NoError(t, fixture.ErrorOf(store.Retry(ctx, deadletter.Filter{Source: s.id})))
		default:
			require.NoError(t, runOnce(ctx, store, s.id, l.directHandler(t, s)))
		}
	}
}

func (l *line) directHandler(t *testing.T, s *story) func(context.Context, deadletter.Letter) error {
	t.Helper()
	g := fixture.NewGuard(t, l.direct, &txidem.Config{Consumer: consumer, Retention: retention})
	return txidem.Wrap(g, letterID, func(ctx context.Context, tx pgx.Tx, _ deadletter.Letter) error {
		s.runs++
		return oneStatement(ctx, tx, s)
	})
}

// letterState is one snapshot of a story's letters and effect.
type letterState struct {
	letters, marked int
	effect          bool
}

func (l *line) letterState(ctx context.Context, s *story) (state letterState, err error) {
	err = l.direct.QueryRow(ctx, `SELECT count(*), count(retry_at), EXISTS (SELECT FROM effects WHERE message_id = $1)
		FROM txidem_dead_letters WHERE message_id = $1`, s.id).Scan(&state.letters, &state.marked, &state.effect)
	return state, err
}

func (l *line) assertStage(t *testing.T, s *story, stage letterStage, when string) {
	t.Helper()
	got, err := l.letterState(t.Context(), s)
	require.NoError(t, err)
	want := map[letterStage]letterState{
		stored:  {letters: 1, effect: l.script.committed},
		marked:  {letters: 1, marked: 1, effect: l.script.committed},
		deleted: {effect: true},
	}
	assert.Equal(t, want[stage], got, when)
}

// finishLetter checks the result of a dead-letter mode, and retries the letter so that judge can count its effect.
func (l *line) finishLetter(t *testing.T, s *story) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), settleLimit)
	defer cancel()
	assert.NoError(t, l.poll(ctx, `SELECT NOT EXISTS (SELECT FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE application_name = $1)`, l.name))

	reached := l.mode.letter + 1
	l.assertStage(t, s, reached, "after the faulty step")
	if reached != deleted {
		l.advance(t, s, unstored, stored)
		l.assertStage(t, s, reached, "after a repeated Put")
		l.advance(t, s, reached, deleted)
		l.assertStage(t, s, deleted, "after the retry")
	}
	if l.script.committed {
		assert.Zero(t, s.runs, "handler runs for a letter whose effect had committed")
	}
}

// deadLetterAgain stores and retries one more copy of a message that has its effect.
func (l *line) deadLetterAgain(t *testing.T, s *story, b balance) {
	t.Helper()
	l.advance(t, s, unstored, deleted)
	l.assertStage(t, s, deleted, "one more copy")
	assert.Equal(t, b, l.balance(t, s), "one more copy")
}
