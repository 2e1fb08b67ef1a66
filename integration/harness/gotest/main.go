// Command gotest runs go test with its arguments, and ends with a list of the tests that were skipped and why.
//
// When CI is set, a skip that expected.txt does not allow fails the run. When TXIDEM_SKIPS names a file, the list is also
// appended to it, for a summary of several runs.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
)

func main() {
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // the tests get Ctrl-C too: wait while they stop their servers
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "gotest:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	cmd := exec.Command("go", append([]string{"test", "-json"}, args...)...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	r := &results{verbose: slices.Contains(args, "-v"), output: map[testID]string{}}
	if err := r.read(events); err != nil {
		return errors.Join(err, cmd.Process.Kill())
	}
	err = cmd.Wait()
	list := r.skips.String()
	if list != "" {
		fmt.Print("\nSkipped:\n", list)
	}
	fmt.Printf("%d passed, %d failed, %d skipped\n", r.passed, r.failed, len(r.skips))
	if ci := os.Getenv("CI"); ci != "" && ci != "false" {
		err = errors.Join(err, r.skips.unexpected())
	}
	if file := os.Getenv("TXIDEM_SKIPS"); file != "" {
		err = errors.Join(err, appendTo(file, list))
	}
	return err
}

func appendTo(file, text string) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}
