package engine

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

const (
	loadWorkers = 8
	killLimit   = 3 * time.Minute // bounds a check
)

// killChecks have the engine for themselves.
var killChecks = []check{
	{"sessions are killed under load", func(p *place) {
		p.underLoad(30, 200*time.Millisecond, func(ctx context.Context, n int) error { return p.killSession(ctx, n) })
	}},
	{"servers are killed under load", func(p *place) {
		if len(tried.nodes) == 0 {
			p.no("the suite kills only servers that it has started, by TXIDEM_SERVER=local")
		}
		p.underLoad(6, time.Second, func(ctx context.Context, n int) error {
			return tried.nodes[n%len(tried.nodes)].Restart(ctx) // which kills the one that runs
		})
	}},
}

// killSession ends a session of the pool, or, by turns, one that Citus has with a worker for it.
func (p *place) killSession(ctx context.Context, n int) error {
	const victim = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
		WHERE application_name LIKE '%s%%' AND state <> 'idle' AND pid <> pg_backend_pid() ORDER BY random() LIMIT 1`
	sql := fmt.Sprintf(victim, p.schema)
	if tried.citus != "" && n%2 == 0 {
		sql = `SELECT run_command_on_workers($$` + fmt.Sprintf(victim, "citus_internal") + `$$)`
	}
	return execute(ctx, tried.dsn, sql)
}

// underLoad delivers messages, each until it is acked and then once more, while kill is called so many times. Each must have
// its effect once.
func (p *place) underLoad(kills int, pause time.Duration, kill func(ctx context.Context, n int) error) {
	p.t.Helper()
	var messages, failed atomic.Int64
	var all sync.WaitGroup
	over := make(chan struct{})
	g := p.guard(wait(time.Second))
	for range loadWorkers {
		all.Go(func() {
			for !closed(over) {
				n := int(messages.Add(1))
				for range 2 {
					failed.Add(p.untilAcked(g, doors[n%len(doors)], strconv.Itoa(n)))
				}
			}
		})
	}
	for n := range kills {
		time.Sleep(pause) // some work in between
		if err := kill(p.ctx, n); err != nil {
			p.t.Logf("kill: %v", err)
		}
	}
	close(over)
	all.Wait()
	p.settled(int(messages.Load()))
	p.t.Logf("%d messages, %d kills, %d failed deliveries", messages.Load(), kills, failed.Load())
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// untilAcked delivers a message as a broker does, and returns how often that failed.
func (p *place) untilAcked(g *txidem.Guard, d door, id string) (failed int64) {
	for p.ctx.Err() == nil {
		_, err := d.deliver(p, g, id)
		switch txidem.Settle(err, 1).Action {
		case txidem.Ack:
			return failed
		case txidem.Park:
			p.t.Errorf("%s: message %s would be parked: %v", d.name, id, err)
			return failed
		case txidem.Redeliver:
			failed++
			time.Sleep(10 * time.Millisecond) // the broker's delay
		}
	}
	p.t.Errorf("%s: message %s was not acked in time", d.name, id)
	return failed
}

// settled waits until each message has its effect: on several servers the last part of a commit may come after the ack. None
// may have had it twice.
func (p *place) settled(want int) {
	p.t.Helper()
	count := func() (effects, messages int) {
		conn, err := pgx.Connect(p.ctx, tried.dsn)
		if err != nil {
			return 0, 0
		}
		defer conn.Close(p.ctx)
		_ = conn.QueryRow(p.ctx, `SELECT count(*), count(DISTINCT message_id) FROM `+p.schema+`.effects WHERE message_id LIKE $1`,
			p.name+"%").Scan(&effects, &messages)
		return effects, messages
	}
	await.Until(p.t, "an effect of each message", func() bool {
		_, messages := count()
		return messages == want
	})
	effects, _ := count()
	require.Equal(p.t, want, effects, "messages had their effect twice")
}
