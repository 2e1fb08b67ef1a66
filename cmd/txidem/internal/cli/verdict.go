package cli

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/txidem"
)

// verdict is what is known of a message.
type verdict struct {
	ID       string          `json:"id"`
	Consumer string          `json:"consumer"`
	Verdict  string          `json:"verdict"`
	Meaning  string          `json:"meaning"`
	Record   json.RawMessage `json:"record,omitempty"` // the columns of its record
	HeldBy   []work          `json:"held_by,omitempty"`
}

// recorded adds what is in the table under the id, to a verdict that there is nothing too.
func (v *verdict) recorded(ctx context.Context, pool *pgxpool.Pool, c *txidem.Config) (err error) {
	if v.Record, err = recordOf(ctx, pool, c, v.ID); err != nil {
		return err
	}
	if other := otherTime(c, v.ID, v.Record); other != "" && v.isNew() {
		v.Meaning += "; but the same id has a record with the time " + other + ": if that is the message, --made has to say so"
	}
	return nil
}

// isNew reports whether the message counts as not processed.
func (v *verdict) isNew() bool { return v.Verdict == notSeen || v.Verdict == wouldRun }

func (v *verdict) text(w *printer) {
	w.linef("%s: %s", v.Verdict, v.Meaning)
	if v.Record != nil {
		w.linef("record: %s", v.Record)
	}
	if len(v.HeldBy) > 0 {
		w.linef("held by:")
		printWork(w, v.HeldBy)
	}
}

// The verdicts.
const (
	wouldRun    = "would run"
	duplicate   = "duplicate"
	inFlight    = "in flight"
	tooOld      = "too old"
	fromFuture  = "from the future"
	noPartition = "no partition"
)

var meanings = map[string]string{
	wouldRun:    "there is no live record of it, so that a delivery now would call the handler",
	duplicate:   "it was processed, so that a delivery now would be acked without calling the handler",
	inFlight:    "a delivery now would wait, and then be redelivered",
	tooOld:      "it is older than the retention and has no record: a delivery now would be parked, it may have run before",
	fromFuture:  "its time is more than five minutes ahead of the server's clock: a delivery now would be parked",
	noPartition: "the table has no partition for its time: a delivery now would fail; see txidem maintain",
}

// refusals are the errors that are an answer.
var refusals = []struct {
	err     error
	verdict string
}{
	{txidem.ErrInFlight, inFlight},
	{txidem.ErrTooOld, tooOld},
	{txidem.ErrFromFuture, fromFuture},
	{txidem.ErrNoPartition, noPartition},
}

// refused returns the verdict that an error is and what it means, or the error when it is none.
func refused(err error) (verdict, meaning string, _ error) {
	for _, r := range refusals {
		if errors.Is(err, r.err) {
			verdict, meaning = r.verdict, meanings[r.verdict]
		}
	}
	var held *txidem.InFlightError
	switch {
	case verdict == "":
		return "", "", err
	case errors.As(err, &held):
		return verdict, held.Cause + ": " + meaning, nil
	default:
		return verdict, meaning, nil
	}
}
