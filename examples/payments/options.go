package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"

	"github.com/txidem/txidem-go/examples/payments/internal/broker"
	"github.com/txidem/txidem-go/examples/payments/internal/demo"
)

const usage = `Processes a queue of payments while killing worker processes, once with each of
three handlers: no deduplication, a seen-set (txidem.WrapSeen) and a transaction
(txidem.Wrap). Each charge is followed by an email receipt, which the third
handler sends under a lease. Prints the duplicate and lost charges and receipts.
Finally a bug dead-letters some payments, and txidem dead retry recovers them.

Exit status: 0 if the transactional handler passed every check, 1 if it did not,
2 if the demo could not run, 130 if it was interrupted.

usage: payments [flags]

`

// parseOptions reads the command line. It writes help and complaints to output.
func parseOptions(args []string, output io.Writer) (demo.Config, error) {
	cfg := demo.Config{Seed: rand.Uint64N(1_000_000)} //nolint:gosec // a seed to repeat, not a secret
	flags := flag.NewFlagSet("payments", flag.ContinueOnError)
	flags.SetOutput(output)
	flags.Usage = func() {
		_, _ = fmt.Fprint(output, usage)
		flags.PrintDefaults()
	}
	define(flags, &cfg)
	if err := flags.Parse(args); err != nil {
		return cfg, err
	}
	err := check(cfg, flags.Args())
	if err != nil {
		_, _ = fmt.Fprintf(output, "payments: %v; see -help\n", err)
	}
	return cfg, err
}

// define sets the flags up to change cfg.
func define(flags *flag.FlagSet, cfg *demo.Config) {
	flags.StringVar((*string)(&cfg.Broker), "broker", string(broker.Default), "message `broker`: "+broker.Names())
	flags.IntVar(&cfg.Messages, "messages", 1000,
		"`number` of distinct messages; about one in eight is published twice")
	flags.IntVar(&cfg.Workers, "workers", 4, "`number` of concurrent worker processes")
	flags.IntVar(&cfg.Kills, "kills", 20, "`number` of workers to kill in each of the three runs")
	flags.StringVar(&cfg.DSN, "dsn", "",
		"PostgreSQL connection `URL`; the demo creates and drops its own schemas (default: find or start a server)")
	flags.Func("seed", "`number` that seeds the messages, duplicates and kills (default: random)",
		func(text string) (err error) {
			cfg.Seed, err = strconv.ParseUint(text, 10, 64)
			return err
		})
}

func check(cfg demo.Config, rest []string) error {
	if len(rest) > 0 {
		return errors.New("unexpected argument " + strconv.Quote(rest[0]))
	}
	return cfg.Validate()
}
