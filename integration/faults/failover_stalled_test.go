package faults

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
)

const (
	shortDeadline  = 300 * time.Millisecond
	hurriedWorkers = 8
)

// startHurriedLoad starts the workers of two processes. They deliver with a short deadline, through all entry points.
func startHurriedLoad(t *testing.T, dsn string) *load {
	t.Helper()
	clients := []*client{newClient(t, dsn), newClient(t, dsn, cancelRequests)}
	entries := slices.Collect(maps.Values(transactionalEntryPoints))
	l := &load{q: newQueue(unlimited, 0.3)}
	for worker := range hurriedWorkers {
		l.workers.Go(func() {
			for message, ok := l.q.take(); ok; message, ok = l.q.take() {
				ctx, cancel := context.WithTimeout(t.Context(), shortDeadline)
				l.q.settle(message, entries[message%len(entries)](ctx, clients[worker%len(clients)], messageID(message)))
				cancel()
			}
		})
	}
	t.Cleanup(func() {
		l.q.stop()
		l.workers.Wait()
	})
	return l
}

// attempt waits until each worker has made about two more deliveries, acked or not.
func (l *load) attempt(t *testing.T) {
	t.Helper()
	_, before := l.q.counts()
	await.Until(t, "more deliveries", func() bool {
		_, deliveries := l.q.counts()
		return deliveries >= before+2*hurriedWorkers
	})
}

// The standby stalls under load, and records pile up on the primary alone: deadlines end the waits, and in two rounds of
// three so does an administrator or a restart. Then the primary is lost. Every acked message has its effect exactly once.
func TestFailoverToAStalledStandby(t *testing.T) {
	var acked, unreplicated int
	rounds := size(t, envStalls, 3)
	for round := range rounds {
		t.Run(fmt.Sprint("round ", round+1), func(t *testing.T) {
			p := startPair(t, "sync")
			l := startHurriedLoad(t, p.dsn)
			l.run(50)
			unreplicated += stallStandby(t, p, l, round)
			p.failover(t)
			l.run(50)
			l.finish()
			acked += requireSurvived(t, p, l.q.ackedIDs())
		})
	}
	if !t.Failed() {
		t.Logf("%d failovers: %d acked messages, each with one effect; %d commits existed only on a lost primary",
			rounds, acked, unreplicated)
	}
}

// stallStandby returns how many records are visible on the primary only.
func stallStandby(t *testing.T, p *pair, l *load, round int) int {
	t.Helper()
	stopReceiving(t, p)
	switch round % 3 {
	case 1:
		p.cancelWaits(t)
	case 2:
		waitFor(t, connect(t, p.primary.DSN()), `SELECT count(*) > 0 `+waitingForStandby)
		require.NoError(t, p.primary.Restart(t.Context()))
	}
	primary, standby := connect(t, p.primary.DSN()), connect(t, p.standby.DSN())
	var committed, replicated int
	for committed <= replicated {
		l.attempt(t)
		require.NoError(t, primary.QueryRow(t.Context(), `SELECT count(*) FROM txidem_messages`).Scan(&committed))
		require.NoError(t, standby.QueryRow(t.Context(), `SELECT count(*) FROM txidem_messages`).Scan(&replicated))
	}
	return committed - replicated
}

func requireSurvived(t *testing.T, p *pair, acked []string) int {
	t.Helper()
	const fault = "failover, stalled synchronous standby"
	report.injected(transactional, fault, underLoad, 1)
	requireExactlyOnce(t, fault, newPool(t, p.standby.DSN()), acked)
	return len(acked)
}
