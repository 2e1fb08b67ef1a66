package txidem

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/txidem/txidem-go/internal/check"
)

// Check verifies what the guarantee depends on and a delivery cannot detect. Call it at startup, after the migrations. It only
// reads, and waits for an unavailable server according to [Config.Retry]. It checks:
//
//   - the table: columns, collations, the unique key, other unique indexes, triggers, rules, unlogged parts, partitions for the
//     next two days, and distribution by Citus;
//   - the role: USAGE on the schema, SELECT, INSERT, DELETE if records expire, and row security;
//   - the server: its version, fsync (except on Neon), full_page_writes and synchronous_commit;
//   - the session: read-only defaults, client_encoding, and timeouts shorter than [Config.InFlightWait].
//
// The error joins one [*CheckError] per finding that is not in [Config.AcceptFindings]. If a check could not run, it also
// contains an error of another type.
//
// Check does not cover asynchronous standbys, disks, other roles, extra columns or constraints, or the further needs of the
// sweeper, Forget, leases, fingerprints and results. For [Config.Former] it checks only the columns. The command txidem doctor
// checks more.
func (g *Guard) Check(ctx context.Context) error {
	if err := g.ready(); err != nil {
		return err
	}
	findings, err := check.Run(ctx, g.table, g.cfg.TxOptions)
	var errs []error
	for _, f := range findings {
		if !slices.Contains(g.cfg.AcceptFindings, f.Name) {
			errs = append(errs, &CheckError{Name: f.Name, Problem: f.Problem, kind: f.Kind})
		}
	}
	return errors.Join(append(errs, err)...)
}

// CheckError is one finding of [Guard.Check].
type CheckError struct {
	// Name is a stable identifier: the name of a setting, such as "fsync", or one of server_version, standby, table, unlogged,
	// row_security, key, index, trigger, rule, column, collation, collation_version, partitions, distribution, former and
	// privileges.
	Name string

	// Problem describes the problem, its effect and the remedy, in one line.
	Problem string

	kind error
}

func (e *CheckError) Error() string { return "txidem: check: " + e.Problem }

// Unwrap returns [ErrNoTable] if the table does not exist.
func (e *CheckError) Unwrap() error { return e.kind }

func validateFindings(accepted []string) error {
	if i := slices.IndexFunc(accepted, check.Stops); i >= 0 {
		return fmt.Errorf("lists %q: Check stops at that finding, so accepting it would hide others", accepted[i])
	}
	return nil
}
