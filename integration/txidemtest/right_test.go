package txidemtest_test

import (
	"context"
	"database/sql"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidemtest"
)

type charge struct{ ID string }

func (c charge) MessageID() string { return c.ID }

const (
	insertCharge = `INSERT INTO charges (message_id, account, cents) VALUES ($1, 'alice', 250)`
	countCharges = `SELECT count(*) FROM charges`
)

// deliver is what Break calls for a delivery.
type deliver = func(ctx context.Context, pool *pgxpool.Pool, id string) error

func insert(ctx context.Context, tx pgx.Tx, c charge) error {
	_, err := tx.Exec(ctx, insertCharge, c.ID)
	return err
}

type withGuard = func(ctx context.Context, g *txidem.Guard, pool *pgxpool.Pool, c charge) error

// guarded makes a Guard for each pool.
func guarded(deliver withGuard, options ...pgx.TxOptions) deliver {
	var guards sync.Map // by pool
	return func(ctx context.Context, pool *pgxpool.Pool, id string) error {
		guard, made := guards.Load(pool)
		if !made {
			cfg := &txidem.Config{Consumer: "ledger", InFlightWait: time.Second}
			for _, o := range options {
				cfg.TxOptions = o
			}
			g, err := txidem.New(pool, cfg)
			if err != nil {
				return err
			}
			guard, _ = guards.LoadOrStore(pool, g)
		}
		for {
			if err := deliver(ctx, guard.(*txidem.Guard), pool, charge{id}); !claimTimedOut(err) {
				return err
			}
		}
	}
}

// claimTimedOut reports whether the server did not respond to a claim within the short InFlightWait, as on a busy machine.
// A concurrent duplicate has a different cause.
func claimTimedOut(err error) bool {
	var inFlight *txidem.InFlightError
	return errors.As(err, &inFlight) && strings.HasPrefix(inFlight.Cause, "no response to the claim")
}

// atOnce bounds how many handlers are broken at once. Break spends most of its time waiting.
const atOnce = 8

var slots = make(chan struct{}, atOnce)

// together runs a subtest for each name, whatever -parallel says.
func together(t *testing.T, names []string, run func(t *testing.T, name string)) {
	t.Helper()
	var running sync.WaitGroup
	for _, name := range names {
		running.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			t.Run(name, func(t *testing.T) { run(t, name) })
		})
	}
	running.Wait()
}

func wrap(handle func(context.Context, pgx.Tx, charge) error, options ...pgx.TxOptions) deliver {
	return guarded(func(ctx context.Context, g *txidem.Guard, _ *pgxpool.Pool, c charge) error {
		return txidem.Wrap(g, charge.MessageID, handle)(ctx, c)
	}, options...)
}

var rightHandlers = map[string]deliver{
	"Wrap":         wrap(insert),
	"savepoints":   wrap(savepoints),
	"a loop":       wrap(loop),
	"COPY":         wrap(copyFrom),
	"SERIALIZABLE": wrap(statements, pgx.TxOptions{IsoLevel: pgx.Serializable}),
	"WrapPipeline": guarded(pipeline),
	"WrapBatch":    guarded(batch),
	"ClaimTx":      guarded(claimTx),
	"RunSQL":       guarded(runSQL),
	"a mutex":      oneAtATime(wrap(insert)),
}

// slowHandlers are left out by -short. The first two wait for timeouts; the others repeat Wrap with more statements.
var slowHandlers = []string{"a mutex", "RunSQL", "a loop", "savepoints", "SERIALIZABLE"}

// oneAtATime has a copy wait for a delivery in flight outside the database.
func oneAtATime(next deliver) deliver {
	var mu sync.Mutex
	return func(ctx context.Context, pool *pgxpool.Pool, id string) error {
		mu.Lock()
		defer mu.Unlock()
		return next(ctx, pool, id)
	}
}

// A right handler passes, whatever it is made of.
func TestBreakRightHandlers(t *testing.T) {
	t.Parallel()
	together(t, slices.Collect(maps.Keys(rightHandlers)), func(t *testing.T, name string) {
		if slices.Contains(slowHandlers, name) {
			need.FullRun(t)
		}
		pool := testdb.New(t).Pool(t)
		txidemtest.Break(t, pool, rightHandlers[name], txidemtest.Count(t, pool, countCharges))
	})
}

// A statement that fails in its savepoint from the second message on makes the deliveries longer than the first. Their
// COMMIT is broken all the same.
func TestBreakReachesCommit(t *testing.T) {
	t.Parallel()
	pool := testdb.New(t).Pool(t)
	_, err := pool.Exec(t.Context(), `CREATE TABLE coupons (code text PRIMARY KEY)`)
	require.NoError(t, err)
	deliver := wrap(func(ctx context.Context, tx pgx.Tx, c charge) error {
		err := pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, `INSERT INTO coupons (code) VALUES ($1)`, "welcome")
			return err
		})
		var failure *pgconn.PgError
		if err != nil && (!errors.As(err, &failure) || failure.Code != "23505") {
			return err
		}
		return insert(ctx, tx, c)
	})
	r := &recorder{TB: t}
	txidemtest.Break(r, pool, deliver, txidemtest.Count(t, pool, countCharges))
	require.Empty(t, r.failed)
	require.Regexp(t, `rejected statement +\d+ +\d+ +1 `, strings.Join(r.logged, "\n"))
}

func statements(ctx context.Context, tx pgx.Tx, c charge) error {
	if err := insert(ctx, tx, c); err != nil {
		return err
	}
	_, err := tx.Exec(ctx, `UPDATE charges SET cents = cents + 1 WHERE message_id = $1`, c.ID)
	return err
}

func savepoints(ctx context.Context, tx pgx.Tx, c charge) error {
	undone, err := tx.Begin(ctx)
	if err != nil {
		return err
	}
	if err := insert(ctx, undone, c); err != nil {
		return err
	}
	if err := undone.Rollback(ctx); err != nil {
		return err
	}
	return pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) error { return insert(ctx, tx, c) })
}

func loop(ctx context.Context, tx pgx.Tx, c charge) error {
	for range 3 {
		if err := statements(ctx, tx, c); err != nil {
			return err
		}
	}
	return nil
}

func copyFrom(ctx context.Context, tx pgx.Tx, c charge) error {
	rows := [][]any{{c.ID, "alice", 250}, {c.ID, "bob", 250}}
	_, err := tx.CopyFrom(ctx, pgx.Identifier{"charges"}, []string{"message_id", "account", "cents"}, pgx.CopyFromRows(rows))
	return err
}

func pipeline(ctx context.Context, g *txidem.Guard, _ *pgxpool.Pool, c charge) error {
	return txidem.WrapPipeline(g, charge.MessageID, func(_ context.Context, b *pgx.Batch, c charge) error {
		b.Queue(insertCharge, c.ID)
		return nil
	})(ctx, c)
}

func batch(ctx context.Context, g *txidem.Guard, _ *pgxpool.Pool, c charge) error {
	handle := func(ctx context.Context, tx pgx.Tx, messages []charge) error {
		for _, c := range messages {
			if err := insert(ctx, tx, c); err != nil {
				return err
			}
		}
		return nil
	}
	for _, r := range txidem.WrapBatch(g, charge.MessageID, handle)(ctx, []charge{c, {c.ID + "b"}}) {
		if r.Err != nil {
			return r.Err
		}
	}
	return nil
}

func claimTx(ctx context.Context, g *txidem.Guard, pool *pgxpool.Pool, c charge) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		outcome, err := g.ClaimTx(ctx, tx, c.ID)
		if err != nil || outcome == txidem.Duplicate {
			return err
		}
		return insert(ctx, tx, c)
	})
}

func runSQL(ctx context.Context, g *txidem.Guard, pool *pgxpool.Pool, c charge) error {
	db := stdlib.OpenDBFromPool(pool)
	defer db.Close() //nolint:errcheck // gives the connections back
	_, err := txidem.RunSQL(ctx, db, nil, g, c.ID, func(ctx context.Context, tx *sql.Tx) error {
		insert, err := tx.PrepareContext(ctx, insertCharge)
		if err != nil {
			return err
		}
		defer insert.Close() //nolint:errcheck // which is not bound to ctx, but to five seconds
		_, err = insert.ExecContext(ctx, c.ID)
		return err
	})
	return err
}
