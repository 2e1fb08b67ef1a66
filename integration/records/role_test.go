package records

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// tenancy has a pool whose sessions set the role {app}, a record table in a schema that {tenant} cannot use, and a deferred
// trigger that rejects a commit under any role but {tenant}.
type tenancy struct {
	*fixture.World
	pool  *pgxpool.Pool
	roles *strings.Replacer
}

func newTenancy(t *testing.T, changes ...func(*pgxpool.Config)) tenancy {
	t.Helper()
	w := tenancy{World: fixture.New(t)}
	w.roles = strings.NewReplacer("{app}", w.DB.Name()+"_app", "{tenant}", w.DB.Name()+"_Ten ant")
	w.MigrateOwn()
	w.Role("app", `GRANT USAGE ON SCHEMA own TO {role}`, `GRANT ALL ON ALL TABLES IN SCHEMA own TO {role}`)
	w.Role("Ten ant", `GRANT ALL ON biz TO {role}`)
	w.Exec(w.roles.Replace(`
		CREATE FUNCTION sign_in() RETURNS text RETURN set_config('role', '{tenant}', true);
		CREATE FUNCTION expect() RETURNS trigger LANGUAGE plpgsql
			AS $$ BEGIN ASSERT current_user = TG_ARGV[0], current_user; RETURN NULL; END $$;
		CREATE CONSTRAINT TRIGGER expect AFTER INSERT ON biz INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION expect('{tenant}')`))
	w.pool = w.DB.Pool(t, append(changes, fixture.Conns(1), func(c *pgxpool.Config) {
		c.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
			_, err := conn.Exec(ctx, w.roles.Replace(`SET ROLE "{app}"`))
			return err
		}
	})...)
	return w
}

func (w tenancy) guard() *txidem.Guard {
	return fixture.NewGuard(w.T, w.pool, &txidem.Config{Consumer: fixture.Consumer, Schema: "own"})
}

func (w tenancy) chargeAfter(statement string) func(context.Context, pgx.Tx) (fixture.Receipt, error) {
	return func(ctx context.Context, tx pgx.Tx) (fixture.Receipt, error) {
		if _, err := tx.Exec(ctx, w.roles.Replace(statement)); err != nil {
			return fixture.Receipt{}, err
		}
		return w.Charge(ctx, tx)
	}
}

// requireStored delivers a message twice, and returns how often its handler ran.
func (w tenancy) requireStored(g *txidem.Guard, statement string) (calls int) {
	w.T.Helper()
	id, effects := fixture.UUID(), w.Count(`SELECT count(*) FROM biz`)
	first, _, err := txidem.ProcessResult(w.T.Context(), g, id, w.chargeAfter(statement))
	require.NoError(w.T, err, statement)
	second, _, err := txidem.ProcessResult(w.T.Context(), g, id, w.chargeAfter(statement))
	require.NoError(w.T, err, statement)
	require.Equal(w.T, first.Number, second.Number)
	require.Equal(w.T, effects+1, w.Count(`SELECT count(*) FROM biz`))
	return int(w.Calls.Swap(0))
}

const (
	setLocalRole = `SET LOCAL ROLE "{tenant}"`
	signIn       = `SELECT sign_in()`
)

func TestResultAfterRoleChange(t *testing.T) {
	t.Parallel()
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := newTenancy(t, mode)
		w.Exec(w.roles.Replace(`CREATE TRIGGER expect AFTER UPDATE ON own.txidem_messages EXECUTE FUNCTION expect('{app}')`))
		g := w.guard()
		for _, statement := range []string{
			setLocalRole, `SELECT set_config('role', '{tenant}', true)`, `SET LOCAL SESSION AUTHORIZATION "{tenant}"`,
		} {
			require.Equal(t, 1, w.requireStored(g, statement), statement)
		}
		require.Equal(t, 2, w.requireStored(g, signIn), "the Guard learns of a change inside a function")
		require.Equal(t, 1, w.requireStored(g, signIn))
	})
}

func TestResultWhenHandlerRoleHasPrivileges(t *testing.T) {
	t.Parallel()
	w := newTenancy(t)
	w.Exec(w.roles.Replace(`GRANT USAGE ON SCHEMA own TO "{tenant}"; GRANT ALL ON own.txidem_messages TO "{tenant}";
		ALTER TABLE own.txidem_messages ENABLE ROW LEVEL SECURITY;
		CREATE POLICY app ON own.txidem_messages TO "{app}" USING (true)`))
	w.requireStored(w.guard(), signIn) // row security hides the record from the tenant

	w.Exec(w.roles.Replace(`ALTER TABLE own.txidem_messages DISABLE ROW LEVEL SECURITY;
		REVOKE UPDATE ON own.txidem_messages FROM "{app}"`))
	require.Equal(t, 1, w.requireStored(w.guard(), setLocalRole), "only the tenant may update")

	w.Exec(w.roles.Replace(`REVOKE UPDATE ON own.txidem_messages FROM "{tenant}"`))
	_, _, err := txidem.ProcessResult(t.Context(), w.guard(), "m", w.chargeAfter(setLocalRole))
	fixture.RequireState(t, "42501", err)
	require.True(t, txidem.Retryable(err))
	require.Equal(t, 2, w.Count(`SELECT count(*) FROM biz`))
}

func TestSavepointsAfterRoleChange(t *testing.T) {
	t.Parallel()
	w := newTenancy(t)
	results := w.guard().ProcessBatch(t.Context(), []string{"a", "b", "c"}, func(ctx context.Context, tx pgx.Tx, fresh []int) error {
		if _, err := w.chargeAfter(signIn)(ctx, tx); err != nil || !slices.Contains(fresh, 1) {
			return err
		}
		return fixture.ErrPoison
	}, txidem.WithSavepoints())
	require.NoError(t, results[0].Err)
	require.ErrorIs(t, results[1].Err, fixture.ErrPoison)
	require.NoError(t, results[2].Err)
	w.RequireCalls(4) // the whole batch, then each message
	require.Equal(t, 2, w.Count(`SELECT count(*) FROM own.txidem_messages`))
}

func TestHiddenFailureAfterRoleChange(t *testing.T) {
	t.Parallel()
	w := newTenancy(t)
	_, _, err := txidem.ProcessResult(t.Context(), w.guard(), "m", func(ctx context.Context, tx pgx.Tx) (fixture.Receipt, error) {
		receipt, err := w.chargeAfter(setLocalRole)(ctx, tx)
		_ = fixture.Raise(ctx, tx, "42501")
		return receipt, err
	})
	require.ErrorIs(t, err, txidem.ErrTxAborted)
	require.Zero(t, w.Count(`SELECT count(*) FROM own.txidem_messages`))
}
