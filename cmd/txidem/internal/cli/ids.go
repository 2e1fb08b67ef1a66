package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/cmd/txidem/internal/idlist"
	"github.com/txidem/txidem-go/cmd/txidem/internal/parse"
	"github.com/txidem/txidem-go/txidem"
)

// The longest id lists. seen and replay-check need several round trips per id, and keep each record in memory.
const (
	maxForgetIDs  = 5_000_000
	maxInspectIDs = 100_000
)

const aboutIDs = `

Id lists:
  The argument "-" reads one id per line from standard input, in UTF-8 or
  UTF-16, and prints a summary to standard error. The limits are 1024 bytes per
  id and 256 MiB per list. With psql, select one column and use -At.

  Ids must match exactly. If a listed id would match a record only after
  trimming, unquoting or splitting into columns, the command changes nothing and
  exits with 2. For an id passed as an argument, it prints a warning instead.
  Use --verbatim to disable this check.`

// fromStdin is the argument that stands for the ids on the standard input.
const fromStdin = "-"

// ids returns the validated ids that the arguments stand for.
func (r *role) ids(c *cobra.Command, args []string, limit int) ([]string, error) {
	for i, arg := range args {
		if err := idlist.Check(arg); err != nil {
			return nil, usage("argument %d %w", i+1, err)
		}
		if parse.IsURL(arg) && !r.verbatim {
			return nil, usage("argument %d is a connection string: put it after --dsn, or add --verbatim if it is an id", i+1)
		}
	}
	ids := args
	if i := slices.Index(args, fromStdin); i >= 0 {
		listed, err := readIDs(c.Context(), c.InOrStdin(), limit)
		if err != nil {
			return nil, err
		}
		after := slices.DeleteFunc(slices.Clone(args[i:]), func(arg string) bool { return arg == fromStdin })
		ids = append(slices.Insert(listed, 0, args[:i]...), after...)
	}
	if r.made != "" && len(ids) > 1 {
		return nil, usage("--made applies to a single message, but %d ids were given", len(ids))
	}
	return ids, nil
}

// readIDs reads a list. It returns when ctx ends, even if the read is blocked.
func readIDs(ctx context.Context, r io.Reader, limit int) ([]string, error) {
	var ids []string
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		ids, err = idlist.Read(r, limit)
	}()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-done:
	}
	switch {
	case errors.Is(err, idlist.ErrInvalid):
		return nil, usage("%w", err)
	case err != nil:
		return nil, fail(Failed, "reading the ids: %w", err)
	default:
		return ids, nil
	}
}

// lookupBatch is how many ids are checked at a time.
const lookupBatch = 1000

// checkSpelling returns an error for the first listed id that has no record while one of its alternatives has. An
// argument only gets a warning, because a composite id such as "order,refund" can extend another id.
func checkSpelling(c *cobra.Command, guard *txidem.Guard, config *txidem.Config, ids []string) error {
	for batch := range slices.Chunk(ids, lookupBatch) {
		var spellings []string
		alternatives := make([][]string, len(batch))
		for i, id := range batch {
			if alternatives[i] = idlist.Alternatives(id); len(alternatives[i]) > 0 {
				spellings = append(append(spellings, id), alternatives[i]...)
			}
		}
		recorded, err := withRecords(c.Context(), guard, config, spellings)
		if err != nil {
			return err
		}
		for i, id := range batch {
			match := slices.IndexFunc(alternatives[i], func(other string) bool { return recorded[other] })
			if match < 0 || recorded[id] {
				continue
			}
			problem := fmt.Sprintf("the id %+q matches a record only after trimming or unquoting, as %+q", id, alternatives[i][match])
			if !slices.Contains(c.Flags().Args(), id) {
				return usage("%s: nothing was changed; remove padding, quotes and extra columns, or add --verbatim "+
					"if the id is correct", problem)
			}
			notef(c, "warning: %s: it is used as given", problem)
		}
	}
	return nil
}

// withRecords returns the set of those ids that have a record or a lease.
func withRecords(ctx context.Context, guard *txidem.Guard, config *txidem.Config, ids []string) (map[string]bool, error) {
	ids = slices.DeleteFunc(ids, func(id string) bool { return timed(config, id) != nil })
	recorded := map[string]bool{}
	err := guard.ForgetEach(ctx, ids, txidem.ForgetOptions{DryRun: true}, func(r txidem.ForgetResult) {
		if r.Removed || r.InFlight != nil {
			recorded[ids[r.Index]] = true
		}
	})
	return recorded, err
}
