package txidem

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/handlertx"
)

// Replay is [Guard.Process] for an operator who has a message processed once more, on purpose: after a correction of the
// handler, or of the data it wrote. The record of the first time is replaced in the transaction of fn, so that a replay that
// fails leaves it as it was. A message without a record is processed as by Process, however old it is. A copy in flight is
// waited for and then replayed; past [Config.InFlightWait], and for a message that is leased, Replay returns ErrInFlight.
// The observer is told by [DeliveryEvent.Replay].
//
// The first effect is still there: fn has to replace it, or add to it. Replay is safe for concurrent use, and each call
// runs fn. When it ends in [ErrCommitUnknown], look for the effect before calling it again.
//
// A message that [ProcessResult] has answered has no answer after a replay: forget it instead, and call ProcessResult.
//
// A message of BabelQueue that was sent again by Redrive with its option Bypass says so to the handler of its App. When the
// broker redelivers that message, it is replayed once more:
//
//	if babelqueue.IsReplay(ctx) {
//		_, err := guard.Replay(ctx, id, fn)
//		return err
//	}
func (g *Guard) Replay(ctx context.Context, id string, fn Handler, opts ...Option) (Outcome, error) {
	if fn == nil {
		return 0, handlertx.Setup("txidem: Replay needs a handler, got nil")
	}
	p := &replay{single{g: g, message: message{id: id, replayed: true}, fn: fn}}
	r := run{mode: p}
	r.event.Replay = true
	return r.observed(ctx, &p.single, opts)
}

// replay is the mode of a message that is processed whether or not it has a record.
type replay struct{ single }

func (p *replay) attempt(ctx context.Context, r *run) attemptResult { return r.transact(ctx, p) }

// open has the claim clear the record that was there before this delivery. When a COMMIT is unknown that is the one from
// before it, so that the record which that COMMIT may have made stays.
func (p *replay) open(ctx context.Context, t *transaction, before history) (bool, Outcome, error) {
	if p.hasID && !before.commitSent {
		if err := p.find(ctx, t); err != nil {
			return false, 0, err
		}
	}
	opened, outcome, err := p.single.open(ctx, t, before)
	if outcome != Duplicate {
		return opened, outcome, err
	}
	if p.missed++; p.missed > maxMissed {
		return false, 0, p.g.inFlight(p.id, "copies of it are processed one after the other")
	}
	return false, 0, errClaimAgain // a copy was processed meanwhile
}

// find looks when the message was processed.
func (p *replay) find(ctx context.Context, t *transaction) error {
	ctx, cancel := context.WithTimeout(ctx, p.g.claimTime())
	defer cancel()
	var processed int64
	err := pgxRow(t.conn)(ctx, p.g.statements(&p.message).Processed, p.g.key(&p.message), into(&processed))
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err != nil {
		return p.g.explain(ctx, lookingAtRecord, err)
	}
	p.stale = fromMicros(processed)
	return nil
}
