// Package check implements txidem.Guard.Check. It only reads.
package check

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/record"
)

// Texts that txidem doctor, including its released versions, searches for in a finding.
const (
	// DropWith is followed by an SQL statement, which ends the text.
	DropWith = ": drop it by " //nolint:gosec // not a password

	MaintainCommand = "txidem maintain"
)

// Finding is one problem; see txidem.CheckError.
type Finding struct {
	Name, Problem string
	Kind          error // fault.ErrNoTable, or nil
}

// Stops reports whether a finding of this name keeps the remaining checks from running.
func Stops(name string) bool { return name == "table" || name == "server_version" }

// checker is one run of the checks.
type checker struct {
	dbconn.Querier
	table     *record.Table
	readWrite bool           // deliveries begin their transactions READ WRITE
	actual    *layout.Layout // the configured layout, unless missingKey finds another
	findings  []Finding
	stopped   bool // the remaining checks would be meaningless
}

// Run checks the server, the session and the table. With an error, it also returns the findings so far.
func Run(ctx context.Context, t *record.Table, txOptions pgx.TxOptions) ([]Finding, error) {
	c := checker{table: t, readWrite: txOptions.AccessMode == pgx.ReadWrite}
	err := t.Pool.Do(ctx, func(s dbconn.Session) error {
		c.actual, c.findings, c.stopped = t.Layout, nil, false
		if err := s.Read(ctx, func(q dbconn.Querier) error { return c.run(ctx, q) }); err != nil {
			return fault.Wrap(ctx, "check", err)
		}
		return nil
	})
	return c.findings, err
}

func (c *checker) run(ctx context.Context, q dbconn.Querier) error {
	c.Querier = q
	for _, step := range []struct {
		subject string
		check   func(context.Context) error
	}{
		{"the server's settings", c.version},
		{"the server's settings", c.durability},
		{"the session's settings", c.session},
		{"the table's definition", c.definition},
		{"the columns", c.columns},
		{"the collation", c.collation},
		{"the triggers, rules and indexes", c.hazards},
		{"the partitions", c.partitions},
		{"Citus's catalog", c.distribution},
		{"the former table's columns", c.former},
	} {
		if err := step.check(ctx); err != nil {
			return fmt.Errorf("read %s: %w", step.subject, err)
		}
		if c.stopped {
			break
		}
	}
	return nil
}

// reportIf adds a finding if the condition holds.
func (c *checker) reportIf(condition bool, name, format string, args ...any) {
	if condition {
		c.report(Finding{Name: name, Problem: fmt.Sprintf(format, args...)})
	}
}

func (c *checker) report(f Finding) {
	c.findings = append(c.findings, f)
	c.stopped = c.stopped || Stops(f.Name)
}
