package record

import "github.com/txidem/txidem-go/internal/sqlgen"

// variant is what the SQL for a message depends on, besides the Config.
type variant struct {
	fingerprint, leased bool
	formerPHP           bool
	recent              bool            // the message is expected to be ahead of every horizon
	horizons            sqlgen.Horizons // the horizon tables that the role can read
}

// Statements returns the SQL for a message. Variants are rendered on first use.
func (t *Table) Statements(m *Message) *sqlgen.Statements {
	v := variant{fingerprint: m.Fingerprint != nil, leased: m.Leased}
	if former := t.former.Load(); former != nil {
		v.formerPHP = former.PHP
	}
	if m.Timed() {
		v.horizons = sqlgen.Horizons(t.horizons.Load())
		v.recent = m.claims <= 1 && t.seemsRecent(m)
	}
	if v == (variant{}) {
		return t.basic
	}
	t.mu.RLock()
	s := t.variants[v]
	t.mu.RUnlock()
	if s == nil {
		s = t.render(v)
		t.mu.Lock()
		defer t.mu.Unlock()
		t.variants[v] = s
	}
	return s
}

// render keeps one claim for the recent and old messages of a batch, so that it locks them in the order of their ids.
func (t *Table) render(v variant) *sqlgen.Statements {
	spec := t.Spec()
	spec.Fingerprints, spec.Held, spec.Horizons = v.fingerprint, v.leased, v.horizons
	s := sqlgen.New(spec)
	if v.recent {
		many := s.ClaimTimed.Many
		spec.Horizons, spec.OnlyRecent = 0, true
		s = sqlgen.New(spec)
		s.ClaimTimed.Many = many
	}
	return &s
}
