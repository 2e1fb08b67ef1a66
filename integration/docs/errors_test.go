package docs

import (
	"context"
	"go/types"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/tools/go/packages"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/envelope"
)

const errorsPage = "docs/errors.md"

var yesOrNo = map[bool]string{true: "Yes", false: "No"}

func TestErrorTablesAreComplete(t *testing.T) {
	t.Parallel()
	var documented []string
	for _, row := range errorRows(t, "Delivery errors", "Envelope errors", "Startup errors", "Dead-letter errors") {
		names, _, _ := strings.Cut(row["Error"], " (")
		documented = append(documented, strings.Split(names, ", ")...)
	}
	require.ElementsMatch(t, exportedErrors(t), slices.Compact(documented))
}

func TestErrorTablesMatchSettle(t *testing.T) {
	t.Parallel()
	samples := sampleErrors(t)
	for _, row := range errorRows(t, "Delivery errors", "Envelope errors") {
		for name := range strings.SplitSeq(row["Error"], ", ") {
			err := samples[name]
			require.Error(t, err, "add %s to sampleErrors", name)
			require.Equal(t, yesOrNo[txidem.Retryable(err)], row["Retryable"], name)
			require.Equal(t, settleCell(txidem.Settle(err, 1)), strings.ToLower(row["Settle"]), name)
		}
	}
}

func errorRows(t *testing.T, headings ...string) []map[string]string {
	t.Helper()
	var rows []map[string]string
	for _, heading := range headings {
		rows = append(rows, tableRows(t, section(t, errorsPage, heading))...)
	}
	return rows
}

func settleCell(s txidem.Settlement) string {
	cell := s.Action.String()
	if s.InFlight {
		cell += ", inflight"
	}
	if s.System {
		cell += ", system"
	}
	return cell
}

// exportedErrors lists the error variables and types of the library's public packages, spelled as on the page.
func exportedErrors(t *testing.T) []string {
	t.Helper()
	cfg := &packages.Config{Context: t.Context(), Dir: root, Mode: packages.NeedName | packages.NeedTypes}
	loaded, err := packages.Load(cfg, "./txidem/...", "./migrations/...", "./txidemtest/...")
	require.NoError(t, err)
	errorType := types.Universe.Lookup("error").Type()
	var names []string
	for _, pkg := range loaded {
		require.Empty(t, pkg.Errors)
		for _, name := range pkg.Types.Scope().Names() {
			qualified := strings.TrimPrefix(pkg.Name+"."+name, "txidem.")
			switch object := pkg.Types.Scope().Lookup(name); {
			case !object.Exported():
			case types.AssignableTo(object.Type(), errorType):
				names = append(names, qualified)
			case types.AssignableTo(types.NewPointer(object.Type()), errorType):
				names = append(names, "*"+qualified)
			}
		}
	}
	return names
}

// sampleErrors has one error per documented name. Those that are classified where they are returned come from real calls.
func sampleErrors(t *testing.T) map[string]error {
	t.Helper()
	w, ctx := fixture.New(t), t.Context()
	_, setup := w.Guard.Process(ctx, "m-1", nil)
	require.ErrorIs(t, setup, txidem.ErrMisuse)
	_, misuse := w.Guard.Pipeline(ctx, "m-1", func(_ context.Context, b *pgx.Batch) error {
		b.Queue("COPY biz FROM STDIN")
		return nil
	})
	require.ErrorIs(t, misuse, txidem.ErrMisuse)
	_, _, result := txidem.ProcessResult(ctx, w.Guard, "m-1", func(context.Context, pgx.Tx) ([]byte, error) {
		return make([]byte, txidem.MaxResult), nil
	})
	require.ErrorAs(t, result, new(*txidem.ResultError))
	_, undecodable := envelope.Decode([]byte("{"))
	require.ErrorAs(t, undecodable, new(*envelope.Error))
	return map[string]error{
		"ErrMisuse (setup)":              setup,
		"ErrMisuse (handler)":            misuse,
		"*ResultError":                   result,
		"*envelope.Error":                undecodable,
		"*InFlightError":                 &txidem.InFlightError{},
		"*IDError":                       &txidem.IDError{},
		"ErrInFlight":                    txidem.ErrInFlight,
		"ErrCommitUnknown":               txidem.ErrCommitUnknown,
		"ErrNotReplicated":               txidem.ErrNotReplicated,
		"ErrNoTable":                     txidem.ErrNoTable,
		"ErrNoRecord":                    txidem.ErrNoRecord,
		"ErrNoPartition":                 txidem.ErrNoPartition,
		"ErrLeaseLost":                   txidem.ErrLeaseLost,
		"ErrTxAborted":                   txidem.ErrTxAborted,
		"ErrTxControl":                   txidem.ErrTxControl,
		"ErrTxBusy":                      txidem.ErrTxBusy,
		"ErrAlreadyClaimed":              txidem.ErrAlreadyClaimed,
		"ErrInvalidID":                   txidem.ErrInvalidID,
		"ErrFingerprintMismatch":         txidem.ErrFingerprintMismatch,
		"ErrTooOld":                      txidem.ErrTooOld,
		"ErrFromFuture":                  txidem.ErrFromFuture,
		"ErrNoMessageTime":               txidem.ErrNoMessageTime,
		"envelope.ErrMalformed":          envelope.ErrMalformed,
		"envelope.ErrAmbiguous":          envelope.ErrAmbiguous,
		"envelope.ErrNoJob":              envelope.ErrNoJob,
		"envelope.ErrUnsupportedVersion": envelope.ErrUnsupportedVersion,
	}
}
