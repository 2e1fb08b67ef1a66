package demo

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/txidem/txidem-go/examples/payments/internal/worker"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

const (
	cliPackage = "github.com/txidem/txidem-go/cmd/txidem"
	buildLimit = 2 * time.Minute

	// exitFailedAgain is the CLI's status if a retry failed. The letter stays, and Recovery.Verdict reports it.
	exitFailedAgain = 1
)

// markLetters runs txidem dead retry, and returns the command with its output. Outside the repository's workspace the CLI
// cannot be built, so it calls the library instead and says so.
func (b *bugRun) markLetters(ctx context.Context) (transcript string, err error) {
	folder, err := os.MkdirTemp("", "txidem-cli-")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(folder)) }()
	program, buildErr := buildCLI(ctx, folder)
	if buildErr != nil {
		marked, err := b.store.Retry(ctx, deadletter.Filter{})
		return fmt.Sprintf("The CLI could not be built here (%v).\nInstead of txidem dead retry, Store.Retry marked %d letters.\n",
			buildErr, marked), err
	}
	args := []string{"dead", "retry", "--consumer", worker.Ledger, "--all", "--wait", "30s", "--schema", b.tables.name}
	cmd := exec.CommandContext(ctx, program, args...) //nolint:gosec // the program was just built
	// The CLI reads a TXIDEM_ variable for each flag. The DSN can hold a password, so it is not an argument.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "TXIDEM_") })
	cmd.Env = append(cmd.Env, "TXIDEM_DSN="+b.database.dsn)
	out, err := cmd.CombinedOutput()
	if err != nil && cmd.ProcessState.ExitCode() != exitFailedAgain {
		return "", fmt.Errorf("run txidem dead retry: %w: %s", err, out)
	}
	return fmt.Sprintf("$ txidem %s\n%s", strings.Join(args, " "), out), nil
}

// buildCLI keeps all its temporary files in folder. It outlasts ctx, because killing go build would orphan the compiler.
// Ctrl-C in a terminal reaches both directly.
func buildCLI(ctx context.Context, folder string) (program string, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), buildLimit)
	defer cancel()
	//nolint:gosec // the folder was just created
	cmd := exec.CommandContext(ctx, "go", "build", "-mod=readonly", "-buildvcs=false", "-o", folder, cliPackage)
	cmd.Env = append(os.Environ(), "GOTMPDIR="+folder)
	if out, err := cmd.CombinedOutput(); err != nil {
		reason, _, _ := strings.Cut(fmt.Sprint(string(out), err), "\n")
		return "", errors.New(reason)
	}
	return filepath.Join(folder, "txidem"), nil
}
