package cli

import (
	"cmp"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/txidem/txidem-go/cmd/txidem/internal/doctor"
	"github.com/txidem/txidem-go/cmd/txidem/internal/parse"
)

// change is a finding that was not there at the look before, or is not there any more.
type change struct {
	Time   time.Time `json:"time"`
	Change string    `json:"change"` // came or went
	doctor.Finding
}

func (c change) text(w *printer) {
	if c.Change == "went" {
		w.linef("%s went: %s", c.Time.Format(time.DateTime), c.Name)
		return
	}
	printFinding(w, c.Time.Format(time.DateTime)+" came: ", c.Finding)
}

// errWatched ends a watch, which nothing but a signal does: there is nothing to say about that.
var errWatched = fail(Interrupted, "%w", errNo)

// lookFailed is the name of the finding that the server could not be looked at.
const lookFailed = "look"

// repeat looks until the context ends. That the server cannot be looked at is a finding too.
func (e *examination) repeat(c *cobra.Command) error {
	ctx := c.Context()
	var before []doctor.Finding
	for {
		found, err := e.look(ctx)
		if ctx.Err() != nil {
			return errWatched
		}
		if codeOf(err) == Usage {
			return err
		}
		if err != nil {
			failed := doctor.Finding{Severity: doctor.Broken, Name: lookFailed, Text: parse.Redact(inOneLine(err))}
			found = append(unlooked(before, found), failed)
		}
		if err := e.printChanges(c, before, found); err != nil {
			return err
		}
		before = found
		select {
		case <-ctx.Done():
			return errWatched
		case <-time.After(e.watch):
		}
	}
}

// unlooked returns what a look that failed has found, and what was there before: nobody knows that it went.
func unlooked(before, found []doctor.Finding) []doctor.Finding {
	for _, f := range before {
		if f.Name != lookFailed && !slices.ContainsFunc(found, f.Same) {
			found = append(found, f)
		}
	}
	return found
}

// printChanges prints what went first: where a finding has another text now, its name comes last as what is there.
func (e *examination) printChanges(c *cobra.Command, before, now []doctor.Finding) error {
	return cmp.Or(e.printMissing(c, "went", before, now), e.printMissing(c, "came", now, before))
}

// printMissing prints the findings that are not among the others.
func (e *examination) printMissing(c *cobra.Command, what string, findings, others []doctor.Finding) error {
	for _, f := range findings {
		if slices.ContainsFunc(others, f.Same) {
			continue
		}
		if err := e.print(c, change{time.Now(), what, f}); err != nil {
			return err
		}
	}
	return nil
}
