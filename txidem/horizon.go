package txidem

import (
	"context"
	"time"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// A horizon is the creation time of the newest message whose record may have been removed. Rejecting messages up to it keeps
// an instance with a longer retention than the sweeper's from running them again.
//
// Horizon tables are optional, and a statement cannot name a table that may be missing. So a claim has three forms. The
// cheapest, tried first for a message that looks recent, accepts only those, since no horizon has reached them. The second also
// accepts any message while the role can read no horizon table. Otherwise it inserts nothing, the lookup returns the readable
// tables, and older messages use the third form, which reads them, from then on.

// recent is the age up to which a message stays ahead of every horizon for as long as its claim can wait.
func (c Config) recent() time.Duration { return sqlgen.MinHorizonAge - c.InFlightWait - claimGrace }

// looksRecent guesses by the client's clock. The server checks, so a wrong guess only costs further claims.
func (g *Guard) looksRecent(m *message) bool {
	return !m.aged && time.Since(m.made) < g.cfg.recent()/2
}

// needsHorizon reports whether a lookup has to be repeated with horizon tables that it did not read, and notes them.
func (g *Guard) needsHorizon(found record, m *message) bool {
	live := found.state != sqlgen.RecordNone && found.expired.IsZero()
	if found.clock <= sqlgen.TimeUnchecked || live || !m.timed() {
		return false
	}
	g.horizons.Or(int64(found.clock - sqlgen.TimeUnchecked))
	m.aged = true
	return true
}

// detectHorizons spares the first old message its further claims.
func (g *Guard) detectHorizons(ctx context.Context, ask asker) error {
	var readable int64
	err := ask.row(ctx, g.table().ReadableHorizons(), nil, into(&readable))
	g.horizons.Or(readable)
	return err
}

// formerHorizon returns the horizon of Config.Former in microseconds since 1970, or nil.
func (g *Guard) formerHorizon(ctx context.Context, ask asker) (until *int64, err error) {
	sql := sqlgen.NewHorizon(g.cfg.Schema, g.cfg.Former)
	var readable bool
	if err := ask.row(ctx, sql.Readable, nil, into(&readable)); err != nil || !readable {
		return nil, err
	}
	err = ask.row(ctx, sql.Read, []any{g.consumer}, into(&until))
	return until, err
}

// advanceHorizon records a horizon, given in microseconds since 1970, if there is one and the role can write it.
func (g *Guard) advanceHorizon(ctx context.Context, ask asker, until *int64) error {
	if until == nil || g.distributed() {
		return nil
	}
	sql, consumer := sqlgen.NewHorizon(g.cfg.Schema, g.cfg.Table), g.cfg.Consumer
	if g.cfg.Layout == LayoutBabelQueue {
		consumer = sqlgen.AllConsumers
	}
	var writable bool
	if err := ask.row(ctx, sql.Lock, []any{g.wait}, into(&writable)); err != nil || !writable {
		return err
	}
	return ask.all(ctx, sql.Advance, []any{consumer, storable(fromMicros(*until))}, nil)
}
