package test

import (
	"cmp"
	"log/slog"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// store is a DeadLetterStore and a guard, on a database of their own.
type store struct {
	*deadletter.Store
	t     *testing.T
	pool  *pgxpool.Pool
	guard *txidem.Guard
}

func newStore(t *testing.T) *store {
	t.Helper()
	s := &store{t: t, pool: testdb.New(t).Pool(t)}
	_, err := migrations.Apply(t.Context(), s.pool, &migrations.Config{DeadLetters: true})
	require.NoError(t, err)
	s.Store = s.with(deadletter.Config{})
	s.guard, err = txidem.New(s.pool, &txidem.Config{Consumer: "ledger"})
	require.NoError(t, err)
	return s
}

// with returns another Store on the same database.
func (s *store) with(cfg deadletter.Config) *deadletter.Store {
	s.t.Helper()
	cfg.Consumer, cfg.PollInterval = "ledger", cmp.Or(cfg.PollInterval, 20*time.Millisecond)
	cfg.Logger = slog.New(slog.DiscardHandler)
	other, err := deadletter.New(s.pool, &cfg)
	require.NoError(s.t, err)
	return other
}

func (s *store) list() []deadletter.Letter {
	s.t.Helper()
	letters, err := s.List(s.t.Context(), deadletter.Filter{})
	require.NoError(s.t, err)
	return letters
}

func (s *store) only() deadletter.Letter {
	s.t.Helper()
	letters := s.list()
	require.Len(s.t, letters, 1)
	return letters[0]
}

func (s *store) markAll() {
	s.t.Helper()
	_, err := s.Retry(s.t.Context(), deadletter.Filter{})
	require.NoError(s.t, err)
}

// retryAll marks every letter, and waits until each has been retried.
func (s *store) retryAll() {
	s.t.Helper()
	s.markAll()
	await.Until(s.t, "the retries", func() bool {
		return !slices.ContainsFunc(s.list(), func(l deadletter.Letter) bool { return l.Marked })
	})
}

func (s *store) awaitLetters(n int) {
	s.t.Helper()
	await.Until(s.t, strconv.Itoa(n)+" letters", func() bool { return len(s.list()) == n })
}

// fields returns alternating names and values as Fields.
func fields(flat ...string) (fs deadletter.Fields) {
	for pair := range slices.Chunk(flat, 2) {
		fs = append(fs, deadletter.Field{Name: pair[0], Value: []byte(pair[1])})
	}
	return fs
}
