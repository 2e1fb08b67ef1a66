package adoption

import (
	"context"
	_ "embed"
	"testing"

	"github.com/avito-tech/go-transaction-manager/trm/v2"
	"github.com/avito-tech/go-transaction-manager/trm/v2/manager"
	"github.com/avito-tech/go-transaction-manager/trm/v2/settings"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/contrib/adoption/ledger"
	"github.com/txidem/txidem-go/integration/contrib/adoption/sqlcdb"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidemtest"
)

//go:embed sqlcdb/schema.sql
var schema string

const countCharges = `SELECT count(*) FROM charges`

func TestMain(m *testing.M) { testdb.Main(m, testdb.Config{Setup: testdb.Migrated(schema)}) }

type consumer func(context.Context, *txidem.Guard, *pgxpool.Pool, charge) (txidem.Outcome, error)

func (c consumer) deliver(ctx context.Context, pool *pgxpool.Pool, id string) error {
	guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger"})
	if err != nil {
		return err
	}
	_, err = c(ctx, guard, pool, charge{ID: id, Account: "alice", Cents: 500})
	return err
}

func managed(propagation trm.Propagation) consumer {
	option := manager.WithSettings(settings.Must(settings.WithPropagation(propagation)))
	return func(ctx context.Context, guard *txidem.Guard, pool *pgxpool.Pool, c charge) (txidem.Outcome, error) {
		return chargeWithManager(ctx, guard, ledger.NewService(pool, option), c)
	}
}

var inTransaction = map[string]consumer{
	"DBTX": func(ctx context.Context, guard *txidem.Guard, _ *pgxpool.Pool, c charge) (txidem.Outcome, error) {
		return chargeWithRepository(ctx, guard, c)
	},
	"sqlc": func(ctx context.Context, guard *txidem.Guard, pool *pgxpool.Pool, c charge) (txidem.Outcome, error) {
		return chargeWithSQLC(ctx, guard, sqlcdb.New(pool), c)
	},
	"manager":        managed(trm.PropagationRequired),
	"manager Nested": managed(trm.PropagationNested),
}

var onPool = map[string]consumer{
	"manager on the pool": func(ctx context.Context, guard *txidem.Guard, pool *pgxpool.Pool, c charge) (txidem.Outcome, error) {
		service := ledger.NewService(pool)
		return guard.Process(ctx, c.ID, func(ctx context.Context, _ pgx.Tx) error {
			return service.Charge(ctx, c.Account, c.Cents) //txidem:ignore the mistake under test
		})
	},
	"manager RequiresNew":  managed(trm.PropagationRequiresNew),
	"manager NotSupported": managed(trm.PropagationNotSupported),
}

func forEach(t *testing.T, consumers map[string]consumer, test func(*testing.T, *pgxpool.Pool, consumer)) {
	t.Helper()
	for name, c := range consumers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, testdb.New(t).Pool(t), c)
		})
	}
}

func TestExamplesChargeOnceUnderFaults(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	forEach(t, inTransaction, func(t *testing.T, pool *pgxpool.Pool, c consumer) {
		txidemtest.Break(t, pool, c.deliver, txidemtest.Count(t, pool, countCharges))
	})
}

func TestKeepingThePoolDoublesTheEffect(t *testing.T) {
	t.Parallel()
	for want, consumers := range map[int]map[string]consumer{1: inTransaction, 2: onPool} {
		forEach(t, consumers, func(t *testing.T, pool *pgxpool.Pool, c consumer) {
			_, err := pool.Exec(t.Context(), `
				CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'failed at commit'; END $$;
				CREATE CONSTRAINT TRIGGER fail AFTER INSERT ON txidem_messages INITIALLY DEFERRED
					FOR EACH ROW EXECUTE FUNCTION fail()`)
			require.NoError(t, err)
			require.ErrorContains(t, c.deliver(t.Context(), pool, "m"), "failed at commit")

			_, err = pool.Exec(t.Context(), `DROP FUNCTION fail CASCADE`)
			require.NoError(t, err)
			require.NoError(t, c.deliver(t.Context(), pool, "m"))
			require.Equal(t, want, txidemtest.Count(t, pool, countCharges)())
		})
	}
}

// With its default factory, go-transaction-manager would roll back from its own goroutine while the INSERT is running.
func TestCancelledDeliveryIsRedelivered(t *testing.T) {
	t.Parallel()
	forEach(t, inTransaction, func(t *testing.T, pool *pgxpool.Pool, c consumer) {
		err := cancelDuringInsert(t, pool, c)
		require.ErrorIs(t, err, context.Canceled)
		require.NotErrorIs(t, err, txidem.ErrMisuse)
		require.True(t, txidem.Retryable(err), "%v", err)

		require.NoError(t, c.deliver(t.Context(), pool, "m"))
		require.Equal(t, 1, txidemtest.Count(t, pool, countCharges)())
	})
}

func cancelDuringInsert(t *testing.T, pool *pgxpool.Pool, c consumer) error {
	t.Helper()
	blocker, err := pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, blocker.Rollback(t.Context())) }()
	_, err = blocker.Exec(t.Context(), `LOCK charges`)
	require.NoError(t, err)

	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan error, 1)
	go func() { result <- c.deliver(ctx, pool, "m") }()
	waiting := txidemtest.Count(t, pool,
		`SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'relation'`)
	await.Until(t, "the INSERT waits for the lock", func() bool { return waiting() > 0 })
	cancel()
	return await.Receive(t, "the delivery's error", result)
}
