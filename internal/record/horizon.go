package record

import (
	"context"
	"time"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// A horizon is the creation time of the newest message whose record may have been removed. Rejecting messages up to it keeps
// an instance with a longer retention than the sweeper's from running them again.
//
// Horizon tables are optional, and a statement cannot name a table that may be missing. So a claim has three variants. The
// cheapest, tried first for a message that seems recent, accepts only those, since no horizon has reached them. The second also
// accepts any message while the role can read no horizon table. Otherwise it inserts nothing, the lookup returns the readable
// tables, and older messages use the third variant, which reads them, from then on.

// recent is the age up to which a message stays ahead of every horizon for as long as its claim can wait.
func (t *Table) recent() time.Duration { return sqlgen.MinHorizonAge - t.ClaimTimeout() }

// seemsRecent guesses by the client's clock. The server checks, so a wrong guess only costs further claims.
func (t *Table) seemsRecent(m *Message) bool { return !m.aged && time.Since(m.Time) < t.recent()/2 }

// NeedsHorizon reports whether a lookup has to be repeated with horizon tables that it did not read, and notes them.
func (t *Table) NeedsHorizon(found Record, m *Message) bool {
	live := found.State != sqlgen.RecordNone && found.Expired.IsZero()
	if found.Clock <= sqlgen.TimeUnchecked || live || !m.Timed() {
		return false
	}
	t.horizons.Or(int64(found.Clock - sqlgen.TimeUnchecked))
	m.aged = true
	return true
}

// DetectHorizons notes the readable horizon tables, which spares the first old message its further claims.
func (t *Table) DetectHorizons(ctx context.Context, q dbconn.Querier) error {
	var readable int64
	err := q.Row(ctx, t.Spec().ReadableHorizons()).Scan(&readable)
	t.horizons.Or(readable)
	return err
}

// FormerHorizon returns the horizon of the former table in microseconds since 1970, or nil.
func (t *Table) FormerHorizon(ctx context.Context, q dbconn.Querier) (until *int64, err error) {
	horizon := sqlgen.NewHorizon(t.Schema, t.Former)
	var readable bool
	if err := q.Row(ctx, horizon.Readable).Scan(&readable); err != nil || !readable {
		return nil, err
	}
	err = q.Row(ctx, horizon.Read, t.Consumer).Scan(&until)
	return until, err
}

// AdvanceHorizon stores a horizon, given in microseconds since 1970, if there is one and the role can write it.
func (t *Table) AdvanceHorizon(ctx context.Context, q dbconn.Querier, until *int64) error {
	if until == nil || !t.Layout.Supports(layout.Horizon) {
		return nil
	}
	horizon, consumer := sqlgen.NewHorizon(t.Schema, t.Name), t.Consumer
	if !t.Layout.ConsumerInKey() {
		consumer = sqlgen.AllConsumers
	}
	var writable bool
	if err := q.Row(ctx, horizon.Lock, t.LockTimeout).Scan(&writable); err != nil || !writable {
		return err
	}
	return q.Run(ctx, horizon.Advance, consumer, Storable(FromMicros(*until)))
}
