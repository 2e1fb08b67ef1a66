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
	switch other := otherTime(c, v.ID, v.Record); {
	case other != "" && v.isNew():
		v.Meaning += "; however, this id has a record with the message time " + other + " (pass it with --made to check that message)"
	case v.Record != nil && v.Verdict == notSeen:
		v.Meaning = "the message has a record, but it has expired or is a lease; if it has a processed_at, the message was processed"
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
	wouldRun:  "the message has no unexpired record, so a delivery would run the handler",
	duplicate: "the message was processed, so a delivery would be acked without running the handler",
	inFlight:  "a new delivery would be retried later",
	tooOld: "the message has no unexpired record and is older than the retention or than swept records, so it may have been " +
		"processed: a delivery would be dead-lettered",
	fromFuture:  "the message time is more than five minutes ahead of the server's clock, so a delivery would be dead-lettered",
	noPartition: "no partition covers the message time, so a delivery would fail: see txidem maintain --help",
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
