package core

import (
	"context"
	"database/sql"
	"log"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

const stalledConns = 4

// logLines receives what slog's default logger writes.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func captureLog(t *testing.T) logLines {
	t.Helper()
	lines, previous := make(logLines, 100), log.Writer()
	log.SetOutput(lines)
	t.Cleanup(func() { log.SetOutput(previous) })
	return lines
}

// stall runs twice as many deliveries as there are connections, until the test ends. Each handler calls exhausted, which
// returns once handlers hold every connection.
func stall(t *testing.T, deliver func(id string, exhausted func()) error) {
	t.Helper()
	var running sync.WaitGroup
	started, all := make(chan struct{}, 4*stalledConns), make(chan struct{})
	for _, id := range fixture.Numbered("m%d", 2*stalledConns) {
		running.Go(func() { _ = deliver(id, func() { started <- struct{}{}; <-all }) })
	}
	t.Cleanup(running.Wait)
	defer close(all)
	for range stalledConns {
		await.Receive(t, "a handler", started)
	}
}

func stallHandlers(t *testing.T, consumer string, handle func(context.Context, *fixture.World) error) {
	t.Helper()
	w := fixture.New(t, fixture.Conns(stalledConns), func(c *txidem.Config) { c.Consumer = consumer })
	stall(t, func(id string, exhausted func()) error {
		return fixture.ErrorOf(w.Guard.Process(t.Context(), id, func(ctx context.Context, _ pgx.Tx) error {
			exhausted()
			return handle(ctx, w)
		}))
	})
}

func requireDeadlockWarning(t *testing.T, lines logLines, consumer string) {
	t.Helper()
	line := await.Receive(t, "the warning", lines)
	require.Contains(t, line, "a handler uses the pool instead of its transaction")
	require.Contains(t, line, "consumer="+consumer)
	require.Equal(t, 1, strings.Count(line, "pool_deadlock_test.go:"), line)
	require.Empty(t, lines)
}

// belowFrames calls fn as an application would, from several layers down.
func belowFrames(n int, fn func() error) error {
	if n == 0 {
		return fn()
	}
	return belowFrames(n-1, fn)
}

// The tests in this file read the process's log and goroutines, so they do not run in parallel.
func TestHandlersThatUseThePoolAreReported(t *testing.T) {
	for name, handle := range map[string]func(context.Context, *fixture.World) error{
		"Exec": func(ctx context.Context, w *fixture.World) error {
			return fixture.ErrorOf(w.Pool.Exec(ctx, fixture.InsertOK))
		},
		"Process": func(ctx context.Context, w *fixture.World) error {
			return belowFrames(4, func() error { return fixture.ErrorOf(w.Guard.Process(ctx, "nested", w.OK)) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			lines := captureLog(t)
			stallHandlers(t, name, handle)
			requireDeadlockWarning(t, lines, name)
		})
	}
}

func TestSQLHandlersThatUseThePoolAreReported(t *testing.T) {
	lines, w := captureLog(t), fixture.New(t)
	db := w.OpenSQL(fixture.SQLDrivers["pgx"])
	db.SetMaxOpenConns(stalledConns)
	stall(t, func(id string, exhausted func()) error {
		return fixture.ErrorOf(txidem.RunSQL(t.Context(), db, nil, w.Guard, id, func(ctx context.Context, _ *sql.Tx) error {
			exhausted()
			return fixture.ErrorOf(db.ExecContext(ctx, fixture.InsertOK))
		}))
	})
	requireDeadlockWarning(t, lines, fixture.Consumer)
}

func TestSlowHandlersAreNotReported(t *testing.T) {
	lines := captureLog(t)
	stallHandlers(t, "slow", func(ctx context.Context, _ *fixture.World) error {
		<-ctx.Done()
		return ctx.Err()
	})
	const pastFirstCheck = 2500 * time.Millisecond // silence is not a state that can be waited for
	require.Never(t, func() bool { return len(lines) > 0 }, pastFirstCheck, 50*time.Millisecond)
}
