package cli

import (
	"context"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/txidem"
)

const aboutSeen = `Show whether a consumer has processed a message, and print its record. The
command is read-only. Without --retention, it assumes that records do not
expire, unless they store their own expiry as in a BabelQueue table.

The result is "seen" or "not seen", or the reason why a delivery would be
rejected, such as "too old" (see txidem replay-check --help). A delivery that
has not committed yet is "not seen"; use txidem replay-check to detect it.

Exits with 0 if every message was processed, and with 1 otherwise. A list can
contain up to 100,000 ids.` + aboutIDs

func newSeen(a *app) *cobra.Command {
	var r role
	c := &cobra.Command{
		Use:     "seen ID",
		Short:   "Show whether a message has been processed",
		Long:    aboutSeen,
		Example: "  txidem seen --consumer ledger --retention ledger=365d 0193b0a2-7e1c-7cc3-98c4-dc0c0c07398f",
		Args:    exactly(1, "one argument (a message id, or - for standard input)"),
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
		v.Verdict, v.Meaning = seen, "the message was processed"
	default:
		v.Verdict, v.Meaning = notSeen, "the message was never processed, its record has expired, or a delivery has not committed yet"
	}
	return v.recorded(ctx, pool, config)
}
