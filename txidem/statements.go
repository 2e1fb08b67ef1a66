package txidem

import (
	"sync"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// kind is what the statements about a message depend on, besides the Config.
type kind struct {
	printed, leased bool
	php             bool            // Former is the table of BabelQueue's PHP store
	horizons        sqlgen.Horizons // the horizon tables that the role can read
	recent          bool            // the message is expected to be ahead of them
}

// statementCache holds the statements of each kind that has been used.
type statementCache struct {
	mu     sync.RWMutex
	byKind map[kind]*sqlgen.Statements
}

// statements returns those for the message.
func (g *Guard) statements(m *message) *sqlgen.Statements {
	k := kind{printed: m.print != nil, leased: m.leased}
	if former := g.former.Load(); former != nil {
		k.php = former.php
	}
	if m.timed() {
		k.horizons = sqlgen.Horizons(g.horizons.Load())
		k.recent = m.claims <= 1 && g.looksRecent(m)
	}
	if k == (kind{}) {
		return &g.sql
	}
	g.special.mu.RLock()
	s := g.special.byKind[k]
	g.special.mu.RUnlock()
	if s == nil {
		s = g.render(k)
		g.special.mu.Lock()
		defer g.special.mu.Unlock()
		g.special.byKind[k] = s
	}
	return s
}

// render keeps one claim for the recent and old messages of a batch, so that it locks them in the order of their ids.
func (g *Guard) render(k kind) *sqlgen.Statements {
	t := g.table()
	t.Fingerprints, t.Held, t.Horizons = k.printed, k.leased, k.horizons
	s := sqlgen.New(t)
	if k.recent {
		many := s.ClaimTimed.Many
		t.Horizons, t.OnlyRecent = 0, true
		s = sqlgen.New(t)
		s.ClaimTimed.Many = many
	}
	return &s
}
