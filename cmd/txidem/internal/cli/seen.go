package cli

import (
	"context"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/txidem"
)

const aboutSeen = `Says whether a consumer has processed a message, and shows its record. It only reads.

A copy that is being processed at this moment is invisible here, since its transaction has not committed: txidem replay-check
finds that out too.

Ends with 0 when the message was processed and with 1 when it was not. Without --retention records are taken to be kept for
ever, as by a Config without Retention. A list has at most 100,000 ids, and exits with 0 if all were processed.` + aboutIDs

func newSeen(a *app) *cobra.Command {
	var r role
	c := &cobra.Command{
		Use:     "seen ID",
		Short:   "Was this message processed?",
		Long:    aboutSeen,
		Example: "  txidem seen --consumer ledger --retention ledger=365d 0193b0a2-7e1c-7cc3-98c4-dc0c0c07398f",
		Args:    exactly(1, "the id of the message, or - for a list"),
		RunE: func(c *cobra.Command, args []string) error {
			return a.inspect(c, &r, args, question{ask: (*verdict).look, yes: seen})
		},
	}
	r.addMessageFlags(c)
	return c
}

// The verdicts of a look that only reads.
const (
	seen    = "seen"
	notSeen = "not seen"
)

func (v *verdict) look(ctx context.Context, pool *pgxpool.Pool, guard *txidem.Guard, config *txidem.Config) error {
	there, err := guard.Seen(ctx, v.ID)
	switch {
	case err != nil:
		if v.Verdict, v.Meaning, err = refused(err); err != nil {
			return err
		}
	case there:
		v.Verdict, v.Meaning = seen, "it was processed"
	default:
		v.Verdict, v.Meaning = notSeen, "it was not processed, or its record has expired, or a copy is being processed right now"
	}
	return v.recorded(ctx, pool, config)
}
