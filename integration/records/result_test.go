package records

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// Copies at once, over two pools, and one later, have one answer.
func TestProcessResult(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t, mode, fixture.Conns(6))
		other := fixture.NewGuard(t, w.DB.Pool(t, mode, fixture.Conns(6)), &txidem.Config{Consumer: fixture.Consumer})
		answers := make(chan fixture.Receipt, 7)
		ask := func(i int) (txidem.Outcome, error) {
			g := []*txidem.Guard{w.Guard, other}[i%2]
			answer, outcome, err := txidem.ProcessResult(t.Context(), g, "m", w.Charge)
			answers <- answer
			return outcome, err
		}
		counts := fixture.DeliverConcurrently(t, 6, ask)
		require.Equal(t, map[txidem.Outcome]int{txidem.Processed: 1, txidem.Duplicate: 5}, counts)
		_, err := ask(0)
		require.NoError(t, err)
		first := <-answers
		require.NotZero(t, first.Number)
		for range 6 {
			next := <-answers
			require.Equal(t, first.Number, next.Number)
			require.True(t, first.At.Equal(next.At))
		}
		w.RequireCalls(1)
		w.RequireEffects(1)
	})
}

// What cannot be stored, or given back, is an error and not an answer with holes.
func TestProcessResultIsRefused(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	for id, fn := range map[string]func(context.Context, pgx.Tx) (any, error){
		"a channel": func(context.Context, pgx.Tx) (any, error) { return make(chan int), nil },
		"too large": func(context.Context, pgx.Tx) (any, error) { return strings.Repeat("x", txidem.MaxResult), nil },
	} {
		answer, _, err := txidem.ProcessResult(t.Context(), w.Guard, id, func(ctx context.Context, tx pgx.Tx) (any, error) {
			return errorless(fn(ctx, tx)), w.OK(ctx, tx)
		})
		fixture.RequireResultError(t, err, id)
		require.Nil(t, answer)
	}
	w.RequireEffects(0)

	_, _, err := txidem.ProcessResult(t.Context(), w.Guard, "m", w.Charge)
	require.NoError(t, err)
	type renamed struct {
		Nr int `json:"nr"`
	}
	_, _, err = txidem.ProcessResult(t.Context(), w.Guard, "m", func(context.Context, pgx.Tx) (renamed, error) { return renamed{}, nil })
	fixture.RequireResultError(t, err, "m")

	w.RequireOutcome(txidem.Processed, "without", w.OK)
	_, _, err = txidem.ProcessResult(t.Context(), w.Guard, "without", w.Charge)
	fixture.RequireResultError(t, err, "without")
	_, _, err = txidem.ProcessResult(t.Context(), w.Guard, "fails", func(context.Context, pgx.Tx) (int, error) {
		return 1, fixture.ErrPoison
	})
	require.ErrorIs(t, err, fixture.ErrPoison)
	_, _, err = txidem.ProcessResult(t.Context(), w.Guard, "hides", func(ctx context.Context, tx pgx.Tx) (int, error) {
		_, _ = tx.Exec(ctx, `SELECT 1/0`)
		return 1, nil
	})
	require.ErrorIs(t, err, txidem.ErrTxAborted)
	require.ErrorContains(t, err, "division by zero")
}

func errorless(v any, _ error) any { return v }

// An expired answer gives way to the next one, and a message without an id has none that lasts.
func TestProcessResultExpires(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Expiring)
	first, _, err := txidem.ProcessResult(t.Context(), w.Guard, "m", w.Charge)
	require.NoError(t, err)
	w.Age(2 * fixture.Retention)
	second, outcome, err := txidem.ProcessResult(t.Context(), w.Guard, "m", w.Charge)
	require.NoError(t, err)
	require.Equal(t, txidem.Processed, outcome)
	require.Greater(t, second.Number, first.Number)
	w.Age(2 * fixture.Retention)
	w.RequireOutcome(txidem.Processed, "m", w.OK)
	_, _, err = txidem.ProcessResult(t.Context(), w.Guard, "m", w.Charge)
	fixture.RequireResultError(t, err, "m")
	for range 2 {
		_, outcome, err := txidem.ProcessResult(t.Context(), w.Guard, "", w.Charge)
		require.NoError(t, err)
		require.Equal(t, txidem.Unguarded, outcome)
	}
}

// hexCodec stores text as it is, with a mark before it.
type markCodec struct{}

func (markCodec) Marshal(v any) ([]byte, error) { return []byte("!" + v.(string)), nil }

func (markCodec) Unmarshal(data []byte, v any) error {
	text, marked := strings.CutPrefix(string(data), "!")
	if !marked {
		return errors.New("no mark")
	}
	*v.(*string) = text
	return nil
}

func TestResultCodec(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	for range 2 {
		text, _, err := txidem.ProcessResult(t.Context(), w.Guard, "m", func(context.Context, pgx.Tx) (string, error) {
			return "héllo", nil
		}, txidem.WithResultCodec(markCodec{}))
		require.NoError(t, err)
		require.Equal(t, "héllo", text)
	}
	require.Equal(t, 1, w.Count(`SELECT count(*) FROM txidem_messages WHERE result = convert_to('!héllo', 'UTF8')`))
}

// The session's form of binary data makes no difference to what a duplicate is given.
func TestProcessResultInAnotherForm(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := fixture.New(t, mode, func(c *pgxpool.Config) { c.ConnConfig.RuntimeParams["bytea_output"] = "escape" })
		for range 2 {
			answer, _, err := txidem.ProcessResult(t.Context(), w.Guard, "m", func(context.Context, pgx.Tx) (string, error) {
				return `\x é`, nil
			})
			require.NoError(t, err)
			require.Equal(t, `\x é`, answer)
		}
	})
}

// A handler that hides why it has lost its connection is told the same as one of Process.
func TestProcessResultOnALostConnection(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	_, _, err := txidem.ProcessResult(t.Context(), w.Guard, "m", func(ctx context.Context, tx pgx.Tx) (int, error) {
		short, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
		defer cancel()
		_, _ = tx.Exec(short, `SELECT pg_sleep(10)`)
		return 1, nil
	})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.ErrorContains(t, err, "nothing is stored")

	answer, outcome, err := txidem.ProcessResult(t.Context(), w.Guard, "m", func(ctx context.Context, tx pgx.Tx) (int, error) {
		_, _ = tx.Exec(ctx, `SELECT pg_terminate_backend(pg_backend_pid())`)
		copied := func(context.Context, pgx.Tx) (int, error) { return 2, nil }
		_, _, err := txidem.ProcessResult(t.Context(), w.Guard, "m", copied)
		return 1, err
	})
	require.NoError(t, err)
	require.Equal(t, txidem.Duplicate, outcome)
	require.Equal(t, 2, answer, "that of the copy which had the message when the connection was lost")
}

// A struct whose fields JSON does not see is refused, instead of being given to duplicates without them.
func TestProcessResultWithHiddenFields(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	type hidden struct{ number int }
	_, _, err := txidem.ProcessResult(t.Context(), w.Guard, "m", func(context.Context, pgx.Tx) (hidden, error) {
		return hidden{5}, nil
	})
	fixture.RequireResultError(t, err, "m")
	require.ErrorContains(t, err, "exported")
	_, outcome, err := txidem.ProcessResult(t.Context(), w.Guard, "m", func(context.Context, pgx.Tx) (struct{}, error) {
		return struct{}{}, nil
	})
	require.NoError(t, err)
	require.Equal(t, txidem.Processed, outcome)
}
