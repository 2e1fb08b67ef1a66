package record

import (
	"slices"
	"strings"
	"time"
)

// statement is a statement about one message. Its parameters are the id, the consumer, the settings, and then the time and the
// fingerprint if they are set.
type statement struct {
	sql         string
	id          string
	settings    []string // timeouts
	time        *time.Time
	fingerprint []byte
}

// byKey returns a statement that takes the key of a message's record.
func (t *Table) byKey(query string, m *Message, settings ...string) statement {
	s := statement{sql: query, id: m.ID, settings: settings}
	if t.Layout.TimeInKey() {
		s.time = &m.Time
	}
	return s
}

// byMessage returns a claim or lookup, which also takes what the server has to check or compare.
func (t *Table) byMessage(query string, m *Message, settings ...string) statement {
	s := t.byKey(query, m, settings...)
	if m.Timed() {
		s.time = &m.Time
	}
	s.fingerprint = m.Fingerprint
	return s
}

func (t *Table) args(s statement) []any {
	args := []any{s.id, t.Consumer}
	for _, setting := range s.settings {
		args = append(args, setting)
	}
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
	return append(t.args(t.byKey("", m)), more...)
}

// group is a statement about several messages. It takes arrays of their ids, times and fingerprints.
type group struct {
	sql          string
	ids          []string
	settings     []string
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
			i, groups = len(groups), append(groups, &group{sql: s.sql, settings: s.settings})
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

func (t *Table) groupArgs(g *group) []any {
	args := []any{g.ids, t.Consumer}
	for _, setting := range g.settings {
		args = append(args, setting)
	}
	if g.times != nil {
		args = append(args, g.times)
	}
	if g.fingerprints != nil {
		args = append(args, g.fingerprints)
	}
	return args
}
