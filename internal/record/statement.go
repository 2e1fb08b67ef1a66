package record

import (
	"slices"
	"strings"
	"time"
)

// sharedArgs are the arguments that do not depend on the message: the consumer, the lock timeout and the idle timeout. Each
// statement takes a prefix of them.
type sharedArgs []any

func (a sharedArgs) consumer() sharedArgs    { return a[:1] }
func (a sharedArgs) withoutIdle() sharedArgs { return a[:2] }

// statement is a statement about one message. Its parameters are the id, the shared ones, and then the time and the
// fingerprint if they are set.
type statement struct {
	sql         string
	id          string
	shared      sharedArgs
	time        *time.Time
	fingerprint []byte
}

// byKey returns a statement that takes the key of a message's record.
func (t *Table) byKey(query string, m *Message, shared sharedArgs) statement {
	s := statement{sql: query, id: m.ID, shared: shared}
	if t.Layout.TimeInKey() {
		s.time = &m.Time
	}
	return s
}

// byMessage returns a claim or lookup, which also takes what the server has to check or compare.
func (t *Table) byMessage(query string, m *Message, shared sharedArgs) statement {
	s := t.byKey(query, m, shared)
	if m.Timed() {
		s.time = &m.Time
	}
	s.fingerprint = m.Fingerprint
	return s
}

func (s statement) args() []any {
	args := append(append(make([]any, 0, len(s.shared)+3), s.id), s.shared...)
	if s.time != nil {
		args = append(args, *s.time)
	}
	if s.fingerprint != nil {
		args = append(args, s.fingerprint)
	}
	return args
}

// KeyArgs returns the arguments that identify a message's record, followed by more.
func (t *Table) KeyArgs(m *Message, more ...any) []any {
	return append(t.byKey("", m, t.shared.consumer()).args(), more...)
}

// group is a statement about several messages. It takes arrays of their ids, times and fingerprints.
type group struct {
	sql          string
	ids          []string
	shared       sharedArgs
	times        []time.Time
	fingerprints [][]byte
}

// groupBy groups the messages that need the same SQL. The groups are sorted, so that batches with common messages lock them in
// the same order and do not deadlock.
func groupBy(messages []*Message, statementOf func(*Message) statement) []*group {
	var groups []*group
	for _, m := range messages {
		s := statementOf(m)
		i := slices.IndexFunc(groups, func(g *group) bool { return g.sql == s.sql })
		if i < 0 {
			i, groups = len(groups), append(groups, &group{sql: s.sql, shared: s.shared, ids: make([]string, 0, len(messages))})
		}
		g := groups[i]
		g.ids = append(g.ids, s.id)
		if s.time != nil {
			g.times = append(g.times, *s.time)
		}
		if s.fingerprint != nil {
			g.fingerprints = append(g.fingerprints, s.fingerprint)
		}
	}
	slices.SortFunc(groups, func(a, b *group) int { return strings.Compare(a.sql, b.sql) })
	return groups
}

func (g *group) args() []any {
	args := append([]any{g.ids}, g.shared...)
	if g.times != nil {
		args = append(args, g.times)
	}
	if g.fingerprints != nil {
		args = append(args, g.fingerprints)
	}
	return args
}
