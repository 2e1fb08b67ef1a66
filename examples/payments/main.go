// Command payments demonstrates exactly-once charges while worker processes are killed. See the README, or run it with
// -help.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/term"

	"github.com/txidem/txidem-go/examples/payments/internal/demo"
	"github.com/txidem/txidem-go/examples/payments/internal/worker"
)

// The exit statuses.
const (
	exitOK          = 0
	exitFault       = 1   // the transactional handler did not charge exactly once, or a receipt or a retry is missing
	exitNotRun      = 2   // the demo could not be run to its end, or the command line is wrong
	exitInterrupted = 130 // as shells report a program that Ctrl-C has ended
)

func main() {
	cfg, requested, err := worker.Requested()
	switch {
	case err != nil:
		os.Exit(notRun(err))
	case requested:
		os.Exit(work(cfg))
	default:
		os.Exit(run(os.Args[1:]))
	}
}

// work is the main function of a worker process. Ctrl-C in a terminal reaches it too, but when it ends is its parent's
// decision.
func work(cfg worker.Config) int {
	signal.Ignore(os.Interrupt)
	if err := worker.Run(context.Background(), cfg, os.Stdin, os.Stdout); err != nil {
		return notRun(err)
	}
	return exitOK
}

// run is the main function of the demo.
func run(args []string) int {
	cfg, err := parseOptions(args, os.Stderr)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return exitOK
	case err != nil:
		return exitNotRun
	}
	cfg.Out = os.Stdout
	if term.IsTerminal(int(os.Stderr.Fd())) {
		cfg.Progress = os.Stderr
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	context.AfterFunc(ctx, stop) // a second Ctrl-C does not wait for the clean end

	found, err := demo.Run(ctx, cfg)
	switch {
	case err == nil:
		return report(found)
	case ctx.Err() != nil:
		fmt.Fprintf(os.Stderr, "payments: interrupted: %v\n", err)
		return exitInterrupted
	default:
		return notRun(err)
	}
}

// report prints what the demo found, up to the first check that failed.
func report(found demo.Report) int {
	if status := reportHandlers(found.Results); status != exitOK {
		return status
	}
	fmt.Printf("\n%s\n", found.Recovery)
	if err := found.Recovery.Verdict(); err != nil {
		fmt.Printf("FAILED: %v\n", err)
		return exitFault
	}
	fmt.Println("ok: no dead letter is left, each payment is charged once, and the ledger balances")
	return exitOK
}

// reportHandlers prints the tables and the verdict on them.
func reportHandlers(results []demo.Result) int {
	fmt.Println()
	if err := demo.WriteTables(os.Stdout, results); err != nil {
		return notRun(err)
	}
	fmt.Println()
	if err := demo.Verdict(results); err != nil {
		fmt.Printf("FAILED: %v\n", err)
		return exitFault
	}
	fmt.Println("ok: the transactional handler charged every message exactly once")
	for _, r := range results {
		if r.Mode == worker.Transactional {
			fmt.Printf("ok: every charge has a receipt; %d were sent again after a worker was killed\n", r.Receipts.Twice)
		}
		if r.Replay.Refused > 0 {
			fmt.Printf("ok: %d deliveries replayed after the retention were rejected, none charged\n",
				r.Replay.Refused)
		}
	}
	return exitOK
}

// notRun reports what has kept a process from its work.
func notRun(err error) int {
	fmt.Fprintf(os.Stderr, "payments: %v\n", err)
	return exitNotRun
}
