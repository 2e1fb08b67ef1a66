package core

import (
	"context"
	"database/sql"
	"errors"
	"testing"
	"time"

	"entgo.io/ent/dialect"
	entsql "entgo.io/ent/dialect/sql"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/require"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/internal/pgproxy"
	"github.com/txidem/txidem-go/txidem"
)

// row is what the libraries insert.
type row struct {
	bun.BaseModel `bun:"table:biz" gorm:"-"`

	V string `bun:"v" db:"v" gorm:"column:v"`
}

// TableName is for GORM.
func (row) TableName() string { return "biz" }

// The libraries that people have on top of database/sql, each in a handler of RunSQL.
var libraries = map[string]func(ctx context.Context, db *sql.DB, tx *sql.Tx) error{
	"sqlx": func(ctx context.Context, _ *sql.DB, tx *sql.Tx) error {
		query, args, err := sqlx.Named(`INSERT INTO biz (v) VALUES (:v)`, row{V: "ok"})
		if err != nil {
			return err
		}
		_, err = tx.ExecContext(ctx, sqlx.Rebind(sqlx.DOLLAR, query), args...)
		return err
	},
	"GORM": func(ctx context.Context, _ *sql.DB, tx *sql.Tx) error {
		db, err := gorm.Open(postgres.New(postgres.Config{Conn: tx}), &gorm.Config{SkipDefaultTransaction: true})
		if err != nil {
			return err
		}
		return db.WithContext(ctx).Create(&row{V: "ok"}).Error
	},
	"bun": func(ctx context.Context, db *sql.DB, tx *sql.Tx) error {
		_, err := bun.NewDB(db, pgdialect.New()).NewInsert().Conn(tx).Model(&row{V: "ok"}).Exec(ctx)
		return err
	},
	"ent": func(ctx context.Context, _ *sql.DB, tx *sql.Tx) error {
		query, args := entsql.Dialect(dialect.Postgres).Insert("biz").Columns("v").Values("ok").Query()
		return entsql.Conn{ExecQuerier: tx}.Exec(ctx, query, args, nil)
	},
}

func TestRunSQLWithLibraries(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	for _, driver := range []string{"pgx", "postgres"} {
		db, err := sql.Open(driver, w.DB.DSN())
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, db.Close()) })
		g, err := txidem.NewSQL(db, &txidem.Config{Consumer: fixture.Consumer})
		require.NoError(t, err)
		for name, insert := range libraries {
			for _, want := range []txidem.Outcome{txidem.Processed, txidem.Duplicate} {
				got, err := txidem.RunSQL(t.Context(), db, nil, g, driver+name, func(ctx context.Context, tx *sql.Tx) error {
					return insert(ctx, db, tx)
				})
				require.NoError(t, err, "%s over %s", name, driver)
				require.Equal(t, want, got, "%s over %s", name, driver)
			}
		}
	}
	w.RequireEffects(2 * len(libraries))
}

// What a handler of database/sql can do wrong, and how the delivery ends.
func TestRunSQLHandlers(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	db := stdlib.OpenDBFromPool(w.Pool)
	defer db.Close() //nolint:errcheck // its connections are the pool's
	for name, test := range map[string]struct {
		fn   func(ctx context.Context, tx *sql.Tx) error
		want error
	}{
		"fails":         {func(context.Context, *sql.Tx) error { return fixture.ErrPoison }, fixture.ErrPoison},
		"hides failure": {func(ctx context.Context, tx *sql.Tx) error { _, _ = tx.ExecContext(ctx, `SELECT 1/0`); return nil }, txidem.ErrTxAborted},
		"rolls back":    {func(_ context.Context, tx *sql.Tx) error { return tx.Rollback() }, txidem.ErrTxControl},
		"hidden rollback": {func(ctx context.Context, tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, `ROLLBACK; BEGIN`)
			return err
		}, txidem.ErrTxControl},
	} {
		outcome, err := txidem.RunSQL(t.Context(), db, nil, w.Guard, name, func(ctx context.Context, tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, fixture.InsertOK)
			return errors.Join(err, test.fn(ctx, tx))
		})
		require.ErrorIs(t, err, test.want, name)
		require.Zero(t, outcome, name)
	}
	w.RequireEffects(0)
	ctx, cancel := context.WithCancel(t.Context())
	_, err := txidem.RunSQL(ctx, db, nil, w.Guard, "m", func(context.Context, *sql.Tx) error { cancel(); return nil })
	require.ErrorIs(t, err, context.Canceled)
	w.RequireEffects(0)
	_, err = txidem.RunSQL(t.Context(), db, &sql.TxOptions{ReadOnly: true}, w.Guard, "m", func(context.Context, *sql.Tx) error { return nil })
	require.ErrorIs(t, err, txidem.ErrMisuse)
}

// A conflict is tried again, and a message without an id runs each time.
func TestRunSQLTriesAgain(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	db := stdlib.OpenDBFromPool(w.Pool)
	defer db.Close() //nolint:errcheck // its connections are the pool's
	calls := 0
	outcome, err := txidem.RunSQL(t.Context(), db, nil, w.Guard, "m", func(ctx context.Context, tx *sql.Tx) error {
		if calls++; calls < 3 {
			_, err := tx.ExecContext(ctx, `DO $$ BEGIN RAISE EXCEPTION 'a conflict' USING ERRCODE = '40001'; END $$`)
			return err
		}
		_, err := tx.ExecContext(ctx, fixture.InsertOK)
		return err
	})
	require.NoError(t, err)
	require.Equal(t, txidem.Processed, outcome)
	require.Equal(t, 3, calls)
	w.RequireEffects(1)
	outcome, err = txidem.RunSQL(t.Context(), db, nil, w.Guard, "", func(context.Context, *sql.Tx) error { return nil })
	require.NoError(t, err)
	require.Equal(t, txidem.Unguarded, outcome)
}

// A COMMIT in the handler has stored the record with half of the work. The attempt after it does not take that for a
// duplicate.
func TestRunSQLAfterHiddenCommit(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	db := stdlib.OpenDBFromPool(w.Pool)
	defer db.Close() //nolint:errcheck // its connections are the pool's
	for name, failing := range map[string]string{
		"conflict": `DO $$ BEGIN RAISE EXCEPTION 'a conflict' USING ERRCODE = '40001'; END $$`,
		"killed":   `SELECT pg_terminate_backend(pg_backend_pid())`,
	} {
		outcome, err := txidem.RunSQL(t.Context(), db, nil, w.Guard, name, func(ctx context.Context, tx *sql.Tx) error {
			if _, err := tx.ExecContext(ctx, `COMMIT`); err != nil {
				return err
			}
			_, err := tx.ExecContext(ctx, failing)
			return err
		})
		require.Error(t, err, name)
		require.Zero(t, outcome, name)
	}
}

// What no other attempt can mend is told at once.
func TestRunSQLThatCannotBegin(t *testing.T) {
	t.Parallel()
	w := fixture.New(t, fixture.Retries(txidem.RetryPolicy{MaxAttempts: 1000, MaxTime: time.Hour}))
	ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
	defer cancel()
	nobody, err := sql.Open("pgx", w.DB.DSN()+"&user=nobody_here")
	require.NoError(t, err)
	defer nobody.Close() //nolint:errcheck // it has no connection
	closed := stdlib.OpenDBFromPool(w.Pool)
	require.NoError(t, closed.Close())
	open := stdlib.OpenDBFromPool(w.Pool)
	defer open.Close() //nolint:errcheck // its connections are the pool's
	for name, test := range map[string]struct {
		db   *sql.DB
		opts *sql.TxOptions
	}{
		"no such role": {nobody, nil},
		"closed":       {closed, nil},
		"isolation":    {open, &sql.TxOptions{Isolation: sql.LevelLinearizable}},
	} {
		_, err := txidem.RunSQL(ctx, test.db, test.opts, w.Guard, "m", func(context.Context, *sql.Tx) error { return nil })
		require.Error(t, err, name)
		require.NoError(t, ctx.Err(), "%s was retried until the context ended", name)
	}
}

// A server that falls silent before COMMIT holds RunSQL up until its context ends, and the error says so.
func TestRunSQLWithSilentServer(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	c := w.ThroughProxy(txidem.Config{}, pgproxy.ToServer)
	c.Verdict = pgproxy.Swallow
	db := stdlib.OpenDBFromPool(c.Pool)
	defer db.Close() //nolint:errcheck // its connections are the pool's
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	_, err := txidem.RunSQL(ctx, db, nil, c.Guard, "m", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, fixture.InsertOK)
		c.Armed.Store(true)
		return err
	})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.Zero(t, w.Count(`SELECT count(*) FROM biz`))
}
