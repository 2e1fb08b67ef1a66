package main

import (
	"context"
	"fmt"

	"github.com/txidem/txidem-go/integration/bench/results"
	"github.com/txidem/txidem-go/txidem"
)

// contender is one way of processing messages.
type contender struct {
	results.Contender
	deliver deliverMany
}

// contenders lists the baselines, and then everything that deduplicates with the baseline that does the same work.
func (c *client) contenders() []contender {
	plain := single(results.PlainTransaction, c.plain)
	plainSQL := single("Plain database/sql transaction", c.plainSQL)
	autocommit := single("Autocommit statement", c.autocommit)
	plain10 := batch("Plain batch of 10", 10, c.plainRows)
	plain100 := batch("Plain batch of 100", 100, c.plainRows)
	return []contender{
		plain, plainSQL, autocommit, plain10, plain100,

		single(results.Wrap, c.process).against(plain.Name, results.API),
		single(results.WrapPipeline, c.pipeline).against(autocommit.Name, results.API),
		batch("WrapBatch of 10", 10, c.wrapBatch()).against(plain10.Name, results.API),
		batch(results.WrapBatch100, 100, c.wrapBatch()).against(plain100.Name, results.API),
		single("ClaimTx", c.claimTx).against(plain.Name, results.API),
		single("RunSQL", c.runSQL).against(plainSQL.Name, results.API),
		single("WrapSeen", c.wrapSeen()).against(plain.Name, results.API),
		single("WrapLease", c.wrapLease()).against(plain.Name, results.API),

		single("Inbox, separate INSERT", c.handClaimed).against(plain.Name, results.Inbox),
		single("Inbox, INSERT sent with BEGIN", c.bareClaim).against(plain.Name, results.Inbox),
		single("Inbox and effect in one statement", c.bareStatement).against(autocommit.Name, results.Inbox),
		batch("Inbox, batch of 100", 100, c.handRows).against(plain100.Name, results.Inbox),
	}
}

type (
	deliverOne  func(ctx context.Context, id string) (txidem.Outcome, error)
	deliverMany func(ctx context.Context, ids []string) (tally, error)
)

// batch returns a contender that takes n messages per call. It is a baseline until against gives it one.
func batch(name string, n int, deliver deliverMany) contender {
	return contender{results.Contender{Name: name, Group: results.Baseline, Batch: n}, deliver}
}

// single is batch for one message per call.
func single(name string, deliver deliverOne) contender {
	return batch(name, 1, func(ctx context.Context, ids []string) (tally, error) { return one(deliver(ctx, ids[0])) })
}

func (c contender) against(baseline string, group results.Group) contender {
	c.Baseline, c.Group = baseline, group
	return c
}

// records reports whether the contender deduplicates in txidem_messages.
func (c contender) records() bool { return c.Group == results.API || c.Group == results.Inbox }

// tally is what became of some messages.
type tally struct{ processed, duplicates int }

func (t *tally) add(other tally) {
	t.processed += other.processed
	t.duplicates += other.duplicates
}

// one is the tally of a single message.
func one(o txidem.Outcome, err error) (tally, error) {
	switch {
	case err != nil:
		return tally{}, err
	case o == txidem.Processed:
		return tally{processed: 1}, nil
	case o == txidem.Duplicate:
		return tally{duplicates: 1}, nil
	default:
		return tally{}, fmt.Errorf("outcome %v of a message with an id", o)
	}
}
