package otel

import (
	"context"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	txidemotel "github.com/txidem/txidem-go/contrib/otel"
	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/txidem"
)

// One delivery whose COMMIT is lost: the trace shows what became of it.
func TestTraceOfALostCommit(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		lost pgproxy.Direction
		want string
	}{
		"its answer": {pgproxy.ToClient, answerLost},
		"all of it":  {pgproxy.ToServer, commitLost},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newTraced(t)
			s := newShop(t, p.telemetry)
			s.lost = tc.lost
			outcome, err := s.guard.Process(p.telemetry.From(t.Context(), p.send()), "m-1", s.chargeAndLose)
			require.NoError(t, err)
			require.Equal(t, txidem.Processed, outcome)
			require.Equal(t, tc.want, "\n"+tree(p.spans()))
		})
	}
}

const answerLost = `
send charges
  process charges  (txidem.outcome=processed, linked to: send charges)
    claim
    handler
    commit  (txidem.outcome=failed, error.type=commit_unknown)
    resolve  (txidem.outcome=processed)
      claim  (txidem.outcome=processed)
`

const commitLost = `
send charges
  process charges  (txidem.outcome=processed, linked to: send charges)
    claim
    handler
    commit  (txidem.outcome=failed, error.type=commit_unknown)
    resolve  (txidem.outcome=claimed)
      claim
    handler
    commit
`

// A delivery is a child of the producer, or of the span that is there already, and always linked to the producer.
func TestOrigin(t *testing.T) {
	t.Parallel()
	p := newTraced(t)
	s := newShop(t, p.telemetry)
	for name, tc := range map[string]struct {
		deliver func(ctx context.Context) error
		want    string
	}{
		"no headers": {
			func(ctx context.Context) error {
				return s.process(p.telemetry.From(ctx, propagation.MapCarrier{}), "none")
			},
			"process charges  (txidem.outcome=processed)\n  claim\n  handler\n  commit\n",
		},
		"extracted by the program": {
			func(ctx context.Context) error {
				return s.process(propagation.TraceContext{}.Extract(ctx, p.send()), "extracted")
			},
			"send charges\n  process charges  (txidem.outcome=processed, linked to: send charges)\n" +
				"    claim\n    handler\n    commit\n",
		},
		"within a span of the broker's client": {
			func(ctx context.Context) error {
				headers := p.send()
				ctx, receive := p.provider.Tracer("broker").Start(ctx, "receive charges")
				defer receive.End()
				return s.process(p.telemetry.From(ctx, headers), "within")
			},
			"send charges\nreceive charges\n" +
				"  process charges  (txidem.outcome=processed, linked to: send charges)\n    claim\n    handler\n    commit\n",
		},
		"a batch": {
			func(ctx context.Context) error {
				ctx = p.telemetry.From(ctx, p.send(), p.send())
				handle := func(context.Context, pgx.Tx, []int) error { return nil }
				return s.guard.ProcessBatch(ctx, []string{"b-1", "b-2"}, handle)[0].Err
			},
			"send charges\nsend charges\n" +
				"process charges  (linked to: send charges, linked to: send charges)\n  claim\n  handler\n  commit\n",
		},
		"a delivery in a handler": {
			func(ctx context.Context) error {
				_, err := s.guard.Process(p.telemetry.From(ctx, p.send()), "outer", func(ctx context.Context, _ pgx.Tx) error {
					return s.process(ctx, "inner")
				})
				return err
			},
			"send charges\n  process charges  (txidem.outcome=processed, linked to: send charges)\n    claim\n    handler\n" +
				"      process charges  (txidem.outcome=processed)\n        claim\n        handler\n        commit\n    commit\n",
		},
		"a claim in a transaction of the program's own": {
			func(ctx context.Context) error {
				return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
					_, err := s.guard.ClaimTx(p.telemetry.From(ctx, p.send()), tx, "joined")
					return err
				})
			},
			"send charges\n  claim  (txidem.outcome=claimed, linked to: send charges)\n",
		},
	} {
		before := len(p.spans())
		require.NoError(t, tc.deliver(t.Context()), name)
		require.Equal(t, tc.want, tree(p.spans()[before:]), name)
	}
}

// Without headers, the id of an envelope's trace leads to the producer.
func TestOriginByTraceID(t *testing.T) {
	t.Parallel()
	p := newTraced(t)
	s := newShop(t, p.telemetry)
	const id = "7b3f9c2a-1e4d-4f6a-9b8c-0d1e2f3a4b5c"
	require.NoError(t, s.process(txidemotel.FromTraceID(t.Context(), id), "m-1"))
	delivery := p.spans()[0]
	require.Equal(t, id, delivery.attribute("messaging.message.conversation_id"))
	require.Len(t, delivery.Links, 1)
	require.Equal(t, "7b3f9c2a1e4d4f6a9b8c0d1e2f3a4b5c", delivery.Links[0].SpanContext.TraceID)

	require.NoError(t, s.process(txidemotel.FromTraceID(t.Context(), "order 12"), "m-2"))
	delivery = p.spans()[4]
	require.Equal(t, "order 12", delivery.attribute("messaging.message.conversation_id"))
	require.Empty(t, delivery.Links)
}

// Only what has failed is marked as an error: a duplicate has not, nor has a copy in flight.
func TestStatus(t *testing.T) {
	t.Parallel()
	p := newTraced(t)
	s := newShop(t, p.telemetry, func(c *txidem.Config) { c.InFlightWait = 1 })
	require.NoError(t, s.process(t.Context(), "known"))
	for name, tc := range map[string]struct {
		id     string
		fn     txidem.Handler
		notes  string
		status string
	}{
		"a duplicate": {"known", s.charge, "  (txidem.outcome=duplicate)", "Unset"},
		"a failure": {
			"failure", func(context.Context, pgx.Tx) error { return errors.New("no \xff") },
			"  (txidem.outcome=failed, error.type=_OTHER)", "Error",
		},
		"no id that can be stored": {"\xff", s.charge, "  (txidem.outcome=rejected, error.type=invalid_id)", "Error"},
	} {
		before := len(p.spans())
		_, _ = s.guard.Process(t.Context(), tc.id, tc.fn)
		delivery := p.spans()[before]
		require.Equal(t, trace.SpanKindConsumer, delivery.SpanKind, name)
		require.Equal(t, tc.notes, notes(delivery, nil), name)
		require.Equal(t, tc.status, delivery.Status.Code, name)
	}
	_, err := s.guard.Process(t.Context(), "copied", func(context.Context, pgx.Tx) error {
		before := len(p.spans())
		require.ErrorIs(t, s.process(t.Context(), "copied"), txidem.ErrInFlight)
		delivery := p.spans()[before]
		require.Equal(t, "  (txidem.outcome=in_flight, error.type=in_flight)", notes(delivery, nil))
		require.Equal(t, "Unset", delivery.Status.Code)
		return nil
	})
	require.NoError(t, err)
}

// forgetful is a store that cannot remember.
type forgetful struct{ *txidem.MemoryStore }

func (forgetful) Remember(context.Context, string) error { return errors.New("away") }

// A message that was processed and not remembered is found by its trace.
func TestNotRemembered(t *testing.T) {
	t.Parallel()
	p := newTraced(t)
	store, err := txidem.NewMemoryStore(nil)
	require.NoError(t, err)
	ctx, receive := p.provider.Tracer("broker").Start(t.Context(), "receive charges")
	handle := txidem.WrapSeen(forgetful{store}, func(id string) string { return id },
		func(context.Context, string) error { return nil }, txidem.WithObserver(p.telemetry.Observer))
	require.NoError(t, handle(ctx, "m-1"))
	receive.End()
	require.Equal(t, "receive charges  (error.type=not_remembered)\n", tree(p.spans()))
}
