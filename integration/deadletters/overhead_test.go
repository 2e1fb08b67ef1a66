package deadletters

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// healthy is a message whose handler succeeds. The policy may only handle and ack it.
type healthy struct {
	consume.Message
	handle func(context.Context) error
}

func (m healthy) Handle(ctx context.Context) error { return m.handle(ctx) }
func (healthy) Ack(context.Context) error          { return nil }

// countedPool counts the connections that a Store takes.
type countedPool struct {
	*pgxpool.Pool
	acquired atomic.Int64
}

func (p *countedPool) Acquire(ctx context.Context) (*pgxpool.Conn, error) {
	defer p.acquired.Add(1)
	return p.Pool.Acquire(ctx)
}

func TestHealthyMessagesDoNotUseTheStore(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	pool := &countedPool{Pool: w.pool}
	store, err := deadletter.New(pool, &deadletter.Config{Consumer: "ledger", PollInterval: time.Hour})
	require.NoError(t, err)
	policy, err := consume.New(consume.Config{DeadLetterStore: store})
	require.NoError(t, err)
	book := w.book()
	policy.Letters = consume.Letters{Sources: func() []string { return []string{source} }, Handle: book}

	const messages, checkAndFirstPoll = 100, 2
	require.NoError(t, policy.Run(t.Context(), func(context.Context) error { return nil }, func(ctx context.Context) error {
		await.Until(t, "the first poll", func() bool { return pool.acquired.Load() == checkAndFirstPoll })
		for n := range messages {
			policy.Process(ctx, consume.Receipt{}, healthy{handle: func(ctx context.Context) error { return book(ctx, letter(n)) }})
		}
		return nil
	}))
	w.requireEffects(messages)
	require.EqualValues(t, checkAndFirstPoll, pool.acquired.Load())
}
