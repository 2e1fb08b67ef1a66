package records

import (
	"context"
	"encoding/json"
	"math/big"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

func deliverResult[R any](w *fixture.World, id string, result R) (R, txidem.Outcome, error) {
	return txidem.ProcessResult(w.T.Context(), w.Guard, id, func(ctx context.Context, tx pgx.Tx) (R, error) {
		return result, w.OK(ctx, tx)
	})
}

func testStored[R any](w *fixture.World, id string, result, want R) {
	w.T.Run(id, func(t *testing.T) {
		for _, expected := range []txidem.Outcome{txidem.Processed, txidem.Duplicate} {
			got, outcome, err := deliverResult(w, id, result)
			require.NoError(t, err)
			require.Equal(t, expected, outcome)
			require.Equal(t, want, got)
		}
		encoded, err := json.Marshal(&want)
		require.NoError(t, err)
		require.Equal(t, 1, w.Count(`SELECT count(*) FROM txidem_messages WHERE message_id = $1 AND result = $2`, id, encoded),
			"the previous release reads only what re-encodes to the same bytes")
	})
}

func TestOrdinaryResultsAreStored(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	type line struct{ Z, A int }
	type reply struct {
		Data any `json:"data,omitempty"`
	}
	type balance struct{ Wei big.Int }
	generic := map[string]any{"Z": 1.0, "A": 2.0}

	testStored(w, "struct in any", reply{line{1, 2}}, reply{generic})
	testStored(w, "structs in a slice", []any{&line{1, 2}}, []any{generic})
	testStored(w, "nil pointer in any", reply{(*line)(nil)}, reply{})
	testStored(w, "raw JSON in any", reply{json.RawMessage(`[19.90, 1e2, "\u00e9\/"]`)}, reply{[]any{19.9, 100.0, "é/"}})
	testStored(w, "large id in any", reply{int64(1<<53 + 1)}, reply{json.Number("9007199254740993")})
	testStored(w, "cut string", "café"[:4], "caf\ufffd")
	testStored(w, "Latin-1 key", map[string]int{"\xfc": 1}, map[string]int{"\ufffd": 1})
	testStored(w, "marshaler on a pointer", balance{*big.NewInt(7)}, balance{*big.NewInt(7)})
}

func TestChangedResultType(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	_, _, err := deliverResult(w, "m", struct{ A, B int64 }{1, 1<<53 + 1})
	require.NoError(t, err)

	var errs [4]error
	_, _, errs[0] = deliverResult(w, "m", struct{ A int64 }{})
	_, _, errs[1] = deliverResult(w, "m", struct{ A, B, C *int64 }{})
	_, _, errs[2] = deliverResult(w, "m", struct{ A, B string }{})
	_, _, errs[3] = deliverResult(w, "m", struct{ A, B float64 }{})
	for _, err := range errs {
		fixture.RequireResultError(t, err, "m")
	}
	reordered, _, err := deliverResult(w, "m", struct{ B, A int64 }{})
	require.NoError(t, err)
	require.Equal(t, struct{ B, A int64 }{1<<53 + 1, 1}, reordered)
}
