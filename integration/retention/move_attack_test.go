package retention

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// A record that is in the new table only and goes between the claim and the look is not one of our own.
func TestFormerAndForget(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := newTable(w)
	over := cfg
	over.Former = ""
	id := uuidV7(time.Now(), 1)
	_, err := fixture.NewGuard(t, w.Pool, &over).Process(t.Context(), id, w.OK) // is in the new table only
	require.NoError(t, err)
	forget := &beforeLook{do: func() { require.NoError(t, fixture.NewGuard(t, w.Pool, &over).Forget(context.Background(), id)) }}
	g := fixture.NewGuard(t, w.DB.Pool(t, func(c *pgxpool.Config) { c.ConnConfig.Tracer = forget }), &cfg)
	outcome, err := g.Process(t.Context(), id, w.OK)
	t.Log(outcome, err, txidem.Settle(err, 1))
	require.NoError(t, err)
	require.Equal(t, txidem.Processed, outcome)
}

// Forget waits for a step of Move that has read the record, and then removes both.
func TestForgetDuringMove(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Conns(10))
	cfg := newTable(w)
	id := uuidV7(time.Now(), 1)
	w.RequireOutcome(txidem.Processed, id, w.OK) // by the old program
	reading, goOn := make(chan struct{}), make(chan struct{})
	var once sync.Once
	moving := cfg
	moving.MessageTime = func(id string) (time.Time, bool) {
		once.Do(func() { close(reading); <-goOn })
		return txidem.TimeOfUUIDv7(id)
	}
	mover, other := fixture.NewGuard(t, w.Pool, &moving), fixture.NewGuard(t, w.Pool, &cfg)
	moved, forgotten := make(chan error, 1), make(chan error, 1)
	go func() { _, err := mover.Move(context.WithoutCancel(t.Context()), txidem.MoveOptions{}); moved <- err }()
	<-reading
	go func() { forgotten <- other.Forget(context.WithoutCancel(t.Context()), id) }()
	w.WaitForLockWaiters(1)
	close(goOn)
	require.NoError(t, <-moved)
	require.NoError(t, <-forgotten)
	outcome, err := other.Process(t.Context(), id, w.OK)
	require.NoError(t, err)
	require.Equal(t, txidem.Processed.String(), outcome.String(), "the replay runs")
}

// A record whose message was made by a clock a little ahead is needed for as long as the message is not too old.
func TestMoveKeepsAMessageAhead(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := newTable(w)
	id := uuidV7(time.Now().Add(-cfg.Retention+2*time.Minute), 1) // made with a clock 3 minutes ahead
	w.Exec(`INSERT INTO txidem_messages VALUES ($1::text, $2::text, now() - make_interval(secs => $3::int))`, id, fixture.Consumer,
		int((cfg.Retention + time.Minute).Seconds()))
	moving := fixture.NewGuard(t, w.Pool, &cfg)
	outcome, err := moving.Process(t.Context(), id, w.OK)
	require.NoError(t, err)
	require.Equal(t, txidem.Duplicate.String(), outcome.String(), "while it moves")
	result, err := moving.Move(t.Context(), txidem.MoveOptions{})
	require.NoError(t, err)
	require.Zero(t, result.Left)
	over := cfg
	over.Former = ""
	g := fixture.NewGuard(t, w.Pool, &over)
	// newTable makes partitions for a fortnight back, so this one has a place.
	outcome, err = g.Process(t.Context(), id, w.OK)
	require.NoError(t, err)
	require.Equal(t, txidem.Duplicate.String(), outcome.String(), "after the move")
}

// Move goes on after a COMMIT without an answer, as its comment says.
func TestMoveAfterLostCommit(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := newTable(w)
	for i := range 5 {
		w.Exec(`INSERT INTO txidem_messages VALUES ($1::text, $2::text, now())`, uuidV7(time.Now(), i), fixture.Consumer)
	}
	server := w.Pool.Config().ConnConfig
	proxy, err := pgproxy.Start(pgconn.NetworkAddress(server.Host, server.Port))
	require.NoError(t, err)
	t.Cleanup(proxy.Close)
	var commits atomic.Int64
	proxy.Observe(func(m pgproxy.Message) pgproxy.Verdict {
		if m.Direction == pgproxy.ToServer && m.Name() == "Query" { // BEGIN and ROLLBACK of the look, BEGIN and COMMIT of the step
			commits.Add(1)
		}
		if m.Direction == pgproxy.ToClient && commits.CompareAndSwap(4, 5) {
			return pgproxy.Drop
		}
		return pgproxy.Pass
	})
	pool := w.DB.Pool(t, func(c *pgxpool.Config) {
		c.ConnConfig.Host, c.ConnConfig.Port = "127.0.0.1", uint16(proxy.Addr().Port)
		c.ConnConfig.Fallbacks, c.ConnConfig.TLSConfig = nil, nil
	})
	result, err := fixture.NewGuard(t, pool, &cfg).Move(t.Context(), txidem.MoveOptions{})
	require.NoError(t, err)
	require.Zero(t, result.Left)
	require.Equal(t, 5, w.Count(`SELECT count(*) FROM partitions`))
}

// A record whose message has no partition is left, also where there are older partitions.
func TestMoveIntoAGap(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := newTable(w)
	at := time.Now().AddDate(0, 0, -12)
	w.Exec(`INSERT INTO partitions VALUES ('x', 'another', $1::timestamptz, now())`, at.AddDate(0, 0, -1))
	r, err := migrations.Maintain(t.Context(), w.Pool, &migrations.Config{Table: "partitions", PartitionBy: migrations.Day},
		migrations.MaintainOptions{Retention: map[string]time.Duration{fixture.Consumer: cfg.Retention}})
	require.NoError(t, err)
	t.Log(r)
	// It was in the queue for long, and was processed an hour ago.
	w.Exec(`INSERT INTO txidem_messages VALUES ($1::text, $2::text, now() - interval '1 hour')`, uuidV7(at, 1), fixture.Consumer)
	result, err := fixture.NewGuard(t, w.Pool, &cfg).Move(t.Context(), txidem.MoveOptions{})
	require.NoError(t, err)
	require.Equal(t, txidem.MoveResult{Left: 1}, result)
}

// A message that somebody holds is one of those that need the former table.
func TestMoveOfAHeldMessage(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := newTable(w)
	id := uuidV7(time.Now(), 1)
	w.Exec(`INSERT INTO txidem_messages VALUES ($1::text, $2::text, NULL)`, id, fixture.Consumer)
	both := fixture.NewGuard(t, w.Pool, &cfg)
	_, err := both.Process(t.Context(), id, w.OK)
	require.ErrorIs(t, err, txidem.ErrInFlight)
	result, err := both.Move(t.Context(), txidem.MoveOptions{})
	require.NoError(t, err)
	cfg.Former = ""
	_, err = fixture.NewGuard(t, w.Pool, &cfg).Process(t.Context(), id, w.OK)
	t.Log(result, err)
	require.True(t, result.Left == 1 || err != nil, "it ran while it was held")
}

// The former table is looked for by Check, or named by the error.
func TestCheckOfFormer(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := newTable(w)
	cfg.Former = "txidem_mesages"
	g := fixture.NewGuard(t, w.Pool, &cfg)
	err := g.Check(t.Context())
	_, processErr := g.Process(t.Context(), uuidV7(time.Now(), 1), w.OK)
	t.Log("check:", err)
	t.Log("process:", processErr)
	require.Error(t, err)
}

// beforeLook does something before the second batch of a connection is sent: the look.
type beforeLook struct {
	batches atomic.Int64
	do      func()
}

func (b *beforeLook) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

func (b *beforeLook) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func (b *beforeLook) TraceBatchStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceBatchStartData) context.Context {
	if b.batches.Add(1) == 2 {
		b.do()
	}
	return ctx
}

func (b *beforeLook) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}

func (b *beforeLook) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData) {}
