package faults

import (
	"flag"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/migrations"
)

// start is what a delivery finds: its messages differ.
type start string

const (
	warm    start = "warm"    // a connection that has run the same statements: they are prepared
	cold    start = "cold"    // a new connection: every statement is prepared first
	expired start = "expired" // a warm connection, and records of its messages that have expired
	leased  start = "leased"  // a warm connection, and leases of its messages that have ended
)

func (s start) String() string { return string(s) }

// group is a part of the matrix whose deliveries exchange the same messages.
type group struct {
	mode   mode
	start  start
	script script
	db     *testdb.DB
	direct *pgxpool.Pool // past the proxies, to look at the server
	slots  chan struct{} // one for each line that breaks deliveries
}

// extent is how much of the matrix ran.
type extent struct{ exchanges, messages, cells atomic.Int64 }

// The crash matrix. For every way to use the library and every handler one clean delivery is recorded message by message,
// on a warm connection, in some modes on a new one as well, and once each over an expired record and over a lease that has
// ended. Then, for every message of it and every kind of fault, one delivery is broken there, and the message is redelivered
// until it is acked.
//
// It runs before the parallel tests of the package: its deadlines are short.
func TestMatrix(t *testing.T) {
	groups, slots := make(chan struct{}, groupsAtOnce), make(chan struct{}, linesAtOnce)
	var ran extent
	together(t, modes, mode.String, func(t *testing.T, m mode) {
		together(t, m.starts(), start.String, func(t *testing.T, from start) {
			together(t, m.scripts(from), script.String, func(t *testing.T, s script) {
				groups <- struct{}{}
				defer func() { <-groups }()
				group{mode: m, start: from, script: s, slots: slots}.run(t, &ran)
			})
		})
	})
	if selected() >= matrixLevel {
		return
	}
	messages, cells := ran.messages.Load(), ran.cells.Load()
	require.Equal(t, messages*int64(len(faultKinds)), cells, "cells: one for each message and fault")
	if testing.Short() {
		report.note("-short ran a sample of the crash matrix: make test/faults runs all of it")
	}
	report.note("crash matrix: %d messages on the wire of %d clean exchanges × %d faults = %d cells",
		messages, ran.exchanges.Load(), len(faultKinds), cells)
}

// The levels of subtests below TestMatrix: mode, start and script make an exchange, then come fault and message.
const (
	matrixLevel  = 4 // -run names no fault: all of them run
	messageLevel = 5 // -run names no message
)

// selected returns how many levels of subtests -run selects from.
func selected() int { return strings.Count(flag.Lookup("test.run").Value.String(), "/") }

// These bound the load. A group has a line for each kind of fault, and most of their time is waiting, for the server's disk
// or for a deadline. The lines with black holes wait longest: while some groups have only these left, others begin.
const (
	groupsAtOnce = 6
	linesAtOnce  = 28
)

// together runs a subtest for each item, all at once, whatever -parallel says.
func together[T any](t *testing.T, items []T, name func(T) string, run func(*testing.T, T)) {
	t.Helper()
	var running sync.WaitGroup
	for _, item := range items {
		running.Go(func() { t.Run(name(item), func(t *testing.T) { run(t, item) }) })
	}
	running.Wait()
}

// run records the exchange and breaks it everywhere, on one line for each kind of fault.
func (g group) run(t *testing.T, ran *extent) {
	g.db = testdb.New(t)
	g.direct = g.db.Pool(t, func(c *pgxpool.Config) { c.MaxConns = 3 })
	if g.mode.promise == deadLettered {
		require.NoError(t, fixture.ErrorOf(migrations.Apply(t.Context(), g.direct, withDeadLetters)))
	}
	points := newLine(t, g).exchange(t)
	ran.exchanges.Add(1)
	ran.messages.Add(int64(len(points)))
	together(t, faultKinds, fault.String, func(t *testing.T, f fault) {
		g.slots <- struct{}{}
		defer func() { <-g.slots }()
		ran.cells.Add(int64(newLine(t, g).breakAt(t, f, points)))
	})
}

// breakAt breaks one delivery at each of the points, and asserts that they are as many as there are messages on the wire.
func (l *line) breakAt(t *testing.T, f fault, points []point) (cells int) {
	t.Helper()
	for _, p := range points {
		t.Run(p.name, func(t *testing.T) {
			cells++
			l.cell(t, f, p)
		})
	}
	if selected() < messageLevel {
		require.Len(t, l.exchange(t), cells, "messages on the wire, and cells")
	}
	return cells
}

// exchange records the messages of a clean delivery, in the order of each direction: first what goes to the server. It
// asserts that a second delivery has the same.
func (l *line) exchange(t *testing.T) []point {
	t.Helper()
	first, second := l.record(t), l.record(t)
	for broken := 0; l.script.group != nil && names(first) != names(second) && broken < mostBrokenGroups; broken++ {
		first, second = second, l.record(t)
	}
	require.Equal(t, names(first), names(second), "two clean deliveries exchange the same messages")
	return first
}

func (l *line) record(t *testing.T) []point {
	t.Helper()
	l.prepare(t)
	var mu sync.Mutex
	var found [2][]point
	s := &shot{line: l, story: l.next(t)}
	l.proxy.Observe(func(m pgproxy.Message) pgproxy.Verdict {
		mu.Lock()
		defer mu.Unlock()
		s.noteGroupClaim(m)
		found[m.Direction] = append(found[m.Direction], s.pointOf(m))
		return pgproxy.Pass
	})
	err := s.deliver(t.Context(), ampleTime)
	l.proxy.Observe(nil)
	require.NoError(t, err)
	l.judge(t, s, nil)
	mu.Lock()
	defer mu.Unlock()
	require.True(t, s.story.grouped.Load() || l.script.group == nil, "the calls were claimed together")
	return append(found[pgproxy.ToServer], found[pgproxy.ToClient]...)
}

func names(points []point) string {
	var all []string
	for _, p := range points {
		all = append(all, p.name+" in "+p.where)
	}
	return strings.Join(all, "\n")
}
