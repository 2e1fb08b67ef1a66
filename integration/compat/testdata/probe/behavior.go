package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

func (a app) behavior(ctx context.Context) {
	fact("Check, no table").is(a.guard().Check(ctx))
	a.migrate(ctx)
	fact("Check").is(a.guard().Check(ctx))
	for name, err := range sentinels {
		fact(name).is(err)
	}
	fact("Settle, success").is(txidem.Settle(nil, 1).Action, txidem.Retryable(nil), txidem.Permanent(nil))
	a.outcomes(ctx)
	a.transactions(ctx)
	a.batches(ctx)
	a.configErrors(ctx)
	a.leases(ctx)
	a.removal(ctx)
	a.move(ctx)
	a.httpStatuses(ctx)
	a.telemetry(ctx)
	storeContract(ctx, "Guard", a.guard())
	storeContract(ctx, "NewSQL", must(txidem.NewSQL(a.db, &txidem.Config{Consumer: consumer})))
	storeContract(ctx, "MemoryStore", must(txidem.NewMemoryStore(nil)))
	envelopes()
}

// outcomes sends every entry point through the same situations.
func (a app) outcomes(ctx context.Context) {
	g := a.guard()
	strict := a.guard(func(c *txidem.Config) { c.RequireID = true })
	noTable := a.guard(func(c *txidem.Config) { c.Table = "missing" })
	impatient := a.guard(func(c *txidem.Config) { c.InFlightWait = 20 * time.Millisecond })
	canceled, cancel := context.WithCancel(ctx)
	cancel()
	tx := must(a.pool.Begin(ctx))
	must(g.ClaimTx(ctx, tx, "held"))
	mustLease(ctx, g, "leased")

	for name, enter := range entryPoints {
		try := func(situation string, d delivery) { a.report(ctx, name+", "+situation, enter, d) }
		try("handler fails", delivery{g: g, id: name, fail: errHandler})
		try("permanent failure", delivery{g: g, id: name, fail: txidem.Permanent(errHandler)})
		try("new", delivery{g: g, id: name})
		try("duplicate", delivery{g: g, id: name})
		try("empty id", delivery{g: g})
		try("required id", delivery{g: strict})
		try("invalid id", delivery{g: g, id: "a\x00"})
		try("long id", delivery{g: g, id: strings.Repeat("x", 1025)})
		try("no table", delivery{g: noTable, id: name})
		try("in flight", delivery{g: impatient, id: "held"})
		try("leased", delivery{g: g, id: "leased"})
		try("too old", delivery{g: a.guard(messageAge(2 * retention)), id: name + " old"})
		try("from the future", delivery{g: a.guard(messageAge(-time.Hour)), id: name + " future"})
		try("fingerprint", delivery{g: g, id: name + " sum", sum: []byte("a")})
		try("other fingerprint", delivery{g: g, id: name + " sum", sum: []byte("b")})
		a.report(canceled, name+", canceled", enter, delivery{g: g, id: name + " canceled"})
	}
	check(tx.Rollback(ctx))
}

func messageAge(age time.Duration) func(*txidem.Config) {
	made := time.Now().Add(-age)
	return func(c *txidem.Config) { c.MessageTime = func(string) (time.Time, bool) { return made, true } }
}

func succeed(context.Context, pgx.Tx) error { return nil }

func execute(sql string) txidem.Handler {
	return func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, sql)
		return err
	}
}

var serializationFailure = execute("DO $$ BEGIN RAISE serialization_failure; END $$")

// transactions reports which handlers have their effect committed.
func (a app) transactions(ctx context.Context) {
	g := a.guard(func(c *txidem.Config) { c.Retry.MaxTime = time.Minute })
	must(a.pool.Exec(ctx, "CREATE TABLE effects (id text)"))
	for id, handle := range map[string]txidem.Handler{
		"succeeds":       succeed,
		"fails in SQL":   execute("SELECT 1/0"),
		"conflicts":      serializationFailure,
		"commits":        func(ctx context.Context, tx pgx.Tx) error { return tx.Commit(ctx) },
		"hides an error": func(ctx context.Context, tx pgx.Tx) error { _, _ = tx.Exec(ctx, "SELECT 1/0"); return nil },
		"claims again": func(ctx context.Context, tx pgx.Tx) error {
			_, err := g.ClaimTx(ctx, tx, "claims again")
			return err
		},
	} {
		calls := 0
		outcome, err := g.Process(ctx, id, func(ctx context.Context, tx pgx.Tx) error {
			calls++
			must(tx.Exec(ctx, "INSERT INTO effects VALUES ($1)", id))
			return handle(ctx, tx)
		})
		effects := must(a.pool.Exec(ctx, "DELETE FROM effects")).RowsAffected()
		fact("handler "+id).is(outcome, "calls:", calls, "effects:", effects, err)
	}
	fact("Replay").is(g.Replay(ctx, "succeeds", succeed))
	fact("ProcessResult, none stored").is(txidem.ProcessResult(ctx, g, "succeeds", newReceipt))
}

func (a app) batches(ctx context.Context) {
	for name, opts := range map[string][]txidem.BatchOption{"batch": nil, "batch with savepoints": {txidem.WithSavepoints()}} {
		ids := []string{name, "fails", name, "", "a\x00"}
		results := a.guard().ProcessBatch(ctx, ids, func(_ context.Context, _ pgx.Tx, fresh []int) error {
			if slices.Contains(fresh, 1) {
				return errHandler
			}
			return nil
		}, opts...)
		for i, result := range results {
			fact(fmt.Sprintf("%s, %d %q", name, i, result.ID)).is(result.Outcome, result.Err)
		}
	}
}

func (a app) configErrors(ctx context.Context) {
	for name, config := range map[string]txidem.Config{
		"no consumer":     {},
		"negative wait":   {Consumer: consumer, InFlightWait: -1},
		"short retention": {Consumer: consumer, Retention: time.Second},
		"read-only":       {Consumer: consumer, TxOptions: pgx.TxOptions{AccessMode: pgx.ReadOnly}},
	} {
		_, err := txidem.New(a.pool, &config)
		fact("New, " + name).is(err)
	}
	for name, config := range map[string]migrations.Config{
		"up to date":   {},
		"long name":    {Table: strings.Repeat("x", 64)},
		"other layout": {PartitionBy: migrations.Day},
		"partitioned":  {Table: "daily", PartitionBy: migrations.Day},
	} {
		report, err := migrations.Apply(ctx, a.pool, &config)
		fact("Apply, "+name).is(len(report.Applied) > 0, err)
	}
	g := a.guard(func(c *txidem.Config) { c.Table, c.Layout = "daily", txidem.LayoutPartitioned })
	fact("no message time").is(g.Process(ctx, "a", succeed))
	fact("no partition").is(g.Process(ctx, "a", succeed, txidem.WithMessageTime(time.Now())))
}
