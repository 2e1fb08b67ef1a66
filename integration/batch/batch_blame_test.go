package batch

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/txidem"
)

// The handler's error has one of the package's own in its chain, since it has asked a Guard, or a service that has one. It is
// that message's failure all the same: it is not waited for, and no other message has it.
func TestBatchWhoseHandlerSaysWhatAClaimSays(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(w *fixture.World, ctx context.Context, tx pgx.Tx) error{
		"in flight": func(*fixture.World, context.Context, pgx.Tx) error {
			return fmt.Errorf("not yet: %w", txidem.ErrInFlight)
		},
		"COMMIT unknown": func(*fixture.World, context.Context, pgx.Tx) error {
			return fmt.Errorf("there: %w", txidem.ErrCommitUnknown)
		},
		"a record that somebody holds": func(w *fixture.World, ctx context.Context, tx pgx.Tx) error {
			return fixture.ErrorOf(fixture.NewGuard(w.T, w.Pool, &txidem.Config{Consumer: "another"}).ClaimTx(ctx, tx, "leased"))
		},
	} {
		for parting, opts := range partings {
			t.Run(name+"/"+parting, func(t *testing.T) {
				t.Parallel()
				w := fixture.New(t)
				w.Exec(`INSERT INTO txidem_messages (message_id, consumer) VALUES ('leased', 'another')`)
				ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
				defer cancel()
				h := withBad(w, func(ctx context.Context, tx pgx.Tx) error {
					if w.Calls.Load() > 100 {
						cancel() // or it would never end
					}
					return fail(w, ctx, tx)
				})
				results := txidem.WrapBatch(w.Guard, fixture.Itself, h, opts...)(ctx, []string{"a", "bad", "b"})
				require.NoError(t, ctx.Err(), "the handler was called again and again")
				require.NoError(t, results[0].Err)
				require.NoError(t, results[2].Err)
				require.Error(t, results[1].Err)
				require.NotContains(t, results[1].Err.Error(), `id "bad"`, "the handler's error comes back as it is")
				require.Equal(t, 2, w.Count(`SELECT count(*) FROM biz`))
			})
		}
	}
}

// A COMMIT whose outcome cannot be found out concerns the messages that were in it: the others are processed.
func TestUnknownCommitOfAPartOfABatch(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	c := w.ThroughProxy(txidem.Config{}, pgproxy.ToClient)
	h := func(ctx context.Context, tx pgx.Tx, fresh []string) error {
		if slices.Contains(fresh, "bad") {
			return fixture.ErrPoison
		}
		err := w.InsertAll(ctx, tx, fresh)
		c.Armed.Store(fresh[0] == "")
		return err
	}
	results := txidem.WrapBatch(c.Guard, fixture.Itself, h)(t.Context(), []string{"", "bad", "c", "d"})
	require.ErrorIs(t, results[0].Err, txidem.ErrCommitUnknown)
	require.ErrorIs(t, results[1].Err, fixture.ErrPoison)
	require.NoError(t, results[2].Err)
	require.NoError(t, results[3].Err)
}

// A batch that has met a copy in flight waits for no other; but it does wait to find out what became of its own COMMIT,
// which takes a while here.
func TestLostCommitOfABatchBehindACopyInFlight(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	// The first COMMIT lasts until a claim has waited for it. pgx cancels the statement when it has lost the connection.
	w.Exec(`CREATE SEQUENCE commits;
	CREATE FUNCTION waited_for() RETURNS void LANGUAGE plpgsql AS $$ BEGIN
		WHILE NOT EXISTS (SELECT FROM pg_locks WHERE transactionid = pg_current_xact_id()::xid
			AND waitstart < clock_timestamp() - interval '200 ms') LOOP PERFORM pg_sleep(0.01); END LOOP;
	END $$;
	CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		IF nextval('commits') = 1 THEN RAISE WARNING 'slow'; PERFORM waited_for(); END IF;
		RETURN NULL;
	EXCEPTION WHEN query_canceled THEN PERFORM waited_for(); RETURN NULL;
	END $$`)
	w.Exec(`CREATE CONSTRAINT TRIGGER slow AFTER INSERT ON biz DEFERRABLE INITIALLY DEFERRED FOR EACH ROW
		WHEN (NEW.v = 'x') EXECUTE FUNCTION slow()`) // the first that the client hears of COMMIT is the warning
	held := w.Hold(w.Guard, "held")
	c := w.ThroughProxy(txidem.Config{InFlightWait: 2 * time.Second}, pgproxy.ToClient)
	once := true
	h := func(ctx context.Context, tx pgx.Tx, fresh []string) error {
		err := w.InsertAll(ctx, tx, fresh)
		c.Armed.Store(once)
		once = false
		return err
	}
	results := txidem.WrapBatch(c.Guard, fixture.Itself, h)(t.Context(), []string{"held", "x", "y"})
	held.End(nil)
	require.ErrorIs(t, results[0].Err, txidem.ErrInFlight)
	require.NoError(t, results[1].Err)
	require.NoError(t, results[2].Err)
	w.RequireEffects(3) // where the cancel has come at another moment, the server has rolled back, and the handler ran again
}

// The indexes that the handler gets are its own: what it does to them changes nothing for the batch.
func TestBatchHandlerChangesItsIndexes(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	c := w.ThroughProxy(txidem.Config{}, pgproxy.ToClient)
	once := true
	results := c.Guard.ProcessBatch(t.Context(), []string{"a", ""}, func(ctx context.Context, tx pgx.Tx, fresh []int) error {
		_, err := tx.Exec(ctx, `INSERT INTO biz (v) SELECT unnest($1::int[])::text`, fresh)
		clear(fresh)
		c.Armed.Store(once)
		once = false
		return err
	})
	require.NoError(t, results[0].Err)
	require.ErrorIs(t, results[1].Err, txidem.ErrCommitUnknown)
	require.Equal(t, 2, w.Count(`SELECT count(*) FROM biz`))
}
