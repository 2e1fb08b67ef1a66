package txidemtest_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidemtest"
)

// Charge is the message type of Ledger, the consumer under test.
type Charge struct {
	ID      string
	Account string
	Cents   int
}

func (c Charge) MessageID() string { return c.ID }

type Ledger struct {
	guard  *txidem.Guard
	Handle func(context.Context, Charge) error
}

func NewLedger(pool *pgxpool.Pool) (*Ledger, error) {
	guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger", Retention: 30 * 24 * time.Hour})
	if err != nil {
		return nil, err
	}
	return &Ledger{guard: guard, Handle: txidem.Wrap(guard, Charge.MessageID, book)}, nil
}

func book(ctx context.Context, tx pgx.Tx, c Charge) error {
	if c.Cents <= 0 {
		return errors.New("nothing to charge")
	}
	_, err := tx.Exec(ctx, `INSERT INTO charges (account, cents) VALUES ($1, $2)`, c.Account, c.Cents)
	return err
}

var dsn = os.Getenv(dsnVariable)

// openShop creates a test database with the ledger's table.
func openShop(tb testing.TB) *pgxpool.Pool {
	tb.Helper()
	pool := txidemtest.NewDatabase(tb, dsn, nil)
	if _, err := pool.Exec(tb.Context(), `CREATE TABLE charges (account text, cents int)`); err != nil {
		tb.Fatal(err)
	}
	return pool
}

func openLedger(tb testing.TB) (*pgxpool.Pool, *Ledger) {
	tb.Helper()
	pool := openShop(tb)
	ledger, err := NewLedger(pool)
	if err != nil {
		tb.Fatal(err)
	}
	return pool, ledger
}

// In your own test, use the body of the function passed to test, with t as the *testing.T.
func ExampleBreak() {
	test(func(t *exampleT) {
		pool := openShop(t)
		txidemtest.Break(t, pool, func(ctx context.Context, pool *pgxpool.Pool, id string) error {
			ledger, err := NewLedger(pool)
			if err != nil {
				return err
			}
			return ledger.Handle(ctx, Charge{ID: id, Account: "alice", Cents: 250})
		}, txidemtest.Count(t, pool, `SELECT count(*) FROM charges`))
	})
	// Output:
	// txidemtest.Break: every message took effect exactly once
}

// The effects function can also count effects outside the database. Here Break detects that an email is sent twice.
func ExampleBreak_mail() {
	test(func(t *exampleT) {
		pool := openShop(t)
		mails := 0
		txidemtest.Break(t, pool, func(ctx context.Context, pool *pgxpool.Pool, id string) error {
			guard, err := txidem.New(pool, &txidem.Config{Consumer: "receipts"})
			if err != nil {
				return err
			}
			_, err = guard.Process(ctx, id, func(context.Context, pgx.Tx) error {
				mails++ // a rollback does not undo this
				return nil
			})
			return err
		}, func() int { return mails })
	})
	// Output:
	// txidemtest.Break: a fault duplicated the effect: effects changed by 2, want 1
}

func ExampleCount() {
	test(func(t *exampleT) {
		pool, ledger := openLedger(t)
		cents := txidemtest.Count(t, pool, `SELECT coalesce(sum(cents), 0) FROM charges`)
		fmt.Println(cents(), ledger.Handle(t.Context(), Charge{ID: "m-1", Account: "alice", Cents: 250}), cents())
	})
	// Output:
	// 0 <nil> 250
}

func ExampleNewDatabase() {
	test(func(t *exampleT) {
		pool := txidemtest.NewDatabase(t, dsn, nil)
		guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger"})
		if err != nil {
			t.Fatal(err)
		}
		fmt.Println(guard.Check(t.Context()))
	})
	// Output:
	// <nil>
}

func ExampleRequireProcessed() {
	test(func(t *exampleT) {
		_, ledger := openLedger(t)
		if err := ledger.Handle(t.Context(), Charge{ID: "m-1", Account: "alice", Cents: 250}); err != nil {
			t.Fatal(err)
		}
		txidemtest.RequireProcessed(t, ledger.guard, "m-1")
	})
	// Output:
}

// A message is not recorded if its handler fails, so a redelivery runs the handler again.
func ExampleRequireNotProcessed() {
	test(func(t *exampleT) {
		_, ledger := openLedger(t)
		fmt.Println(ledger.Handle(t.Context(), Charge{ID: "m-1", Account: "alice", Cents: 0}))
		txidemtest.RequireNotProcessed(t, ledger.guard, "m-1")
	})
	// Output:
	// nothing to charge
}

// The ledger's retention is 30 days.
func ExampleAge() {
	test(func(t *exampleT) {
		pool, ledger := openLedger(t)
		if err := ledger.Handle(t.Context(), Charge{ID: "m-1", Account: "alice", Cents: 250}); err != nil {
			t.Fatal(err)
		}
		txidemtest.Age(t, pool, nil, 29*24*time.Hour)
		txidemtest.RequireProcessed(t, ledger.guard, "m-1")
		txidemtest.Age(t, pool, nil, 2*24*time.Hour)
		txidemtest.RequireNotProcessed(t, ledger.guard, "m-1")
	})
	// Output:
}

// test runs the body of a test where there is no *testing.T. It prints the first line of what the test logs.
func test(body func(t *exampleT)) {
	t := &exampleT{}
	defer t.end()
	body(t)
}

// exampleT takes the place of a *testing.T.
type exampleT struct {
	testing.TB
	cleanups []func()
}

func (t *exampleT) Helper()                   {}
func (t *exampleT) Failed() bool              { return false }
func (t *exampleT) Context() context.Context  { return context.Background() }
func (t *exampleT) Cleanup(f func())          { t.cleanups = append(t.cleanups, f) }
func (t *exampleT) Logf(f string, a ...any)   { t.print(fmt.Sprintf(f, a...)) }
func (t *exampleT) Errorf(f string, a ...any) { t.print(fmt.Sprintf(f, a...)) }
func (t *exampleT) Fatalf(f string, a ...any) { panic(fmt.Sprintf(f, a...)) }
func (t *exampleT) Fatal(a ...any)            { panic(fmt.Sprint(a...)) }

func (*exampleT) print(text string) {
	first, _, _ := strings.Cut(text, "\n")
	fmt.Println(first)
}

func (t *exampleT) end() {
	for _, f := range slices.Backward(t.cleanups) {
		f()
	}
}
