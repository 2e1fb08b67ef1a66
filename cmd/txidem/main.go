// Command txidem manages the PostgreSQL table in which the txidem library records processed messages. It applies migrations,
// removes expired records, maintains partitions, inspects and forgets messages, retries dead letters, and checks the server's
// configuration.
//
// Run txidem --help for the commands, environment variables and exit codes.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/txidem/txidem-go/cmd/txidem/internal/cli"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := cli.Run(ctx, os.Args[1:])
	stop()
	os.Exit(code)
}
