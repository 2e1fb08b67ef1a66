package migrations

import (
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// ConfigError reports an invalid field of [Config] or [MaintainOptions], or an invalid argument. Nothing was sent to the
// server.
type ConfigError struct {
	Field   string // the field's name
	Problem string // what is wrong with it
}

func (e *ConfigError) Error() string {
	return "migrations: " + e.Field + " " + e.Problem
}

// refusal makes a ConfigError of what is wrong with a field, and nil of nothing.
func refusal(field string, problem error) error {
	if problem == nil {
		return nil
	}
	return &ConfigError{Field: field, Problem: problem.Error()}
}

// LayoutError reports that the existing table's partitioning does not match the Config. Nothing was changed.
//
// Migrations cannot change a table's layout, and a table with a new name starts empty. See docs/partitions.md for moving the
// records of an unpartitioned table to a partitioned one.
type LayoutError struct {
	Schema, Table string
	Found         string   // the table's partitioning, such as "no partitions"
	PartitionBy   Interval // the configured value
	next          string
}

func (e *LayoutError) Error() string {
	return fmt.Sprintf("migrations: table %q in schema %q has %s, but PartitionBy is %s: %s",
		e.Table, e.Schema, e.Found, e.PartitionBy, e.next)
}

// The next steps after a misfit. A table of another name starts empty.
const (
	correctConfig = "set PartitionBy to match the table, or use a different Table"
	replacePlain  = "unset PartitionBy, or use a different Table and copy the records with Guard.Move (see docs/partitions.md)"
)

func (c Config) misfit(found, next string) error {
	return &LayoutError{Schema: c.Schema, Table: c.Table, Found: found, PartitionBy: c.PartitionBy, next: next}
}

// failure is an error with what was being done and the next step, in one line.
type failure struct {
	doing string
	cause error
	hint  string // begins with ": ", or is empty
}

func (f *failure) Error() string {
	return "migrations: " + f.doing + ": " + pgerr.InOneLine(f.cause).Error() + f.hint
}

func (f *failure) Unwrap() error { return f.cause }

// explain adds to an error what was being done and the next step. What it has explained already stays as it is.
func (c Config) explain(doing string, err error) error {
	var explained *failure
	var misfit *LayoutError
	if err == nil || errors.As(err, &explained) || errors.As(err, &misfit) {
		return err
	}
	return &failure{doing: doing, cause: err, hint: c.hint(err)}
}

// SQLSTATEs with a next step of their own.
const (
	undefinedTable    = "42P01"
	lockNotAvailable  = "55P03"
	duplicateTable    = "42P07"
	insufficientRight = "42501"
	notSupported      = "0A000" // a transaction that writes, on a standby
)

func (c Config) hint(err error) string {
	var pgErr *pgconn.PgError
	if !errors.As(err, &pgErr) {
		return ""
	}
	switch pgErr.SQLState() {
	case pgerr.InvalidSchemaName:
		return fmt.Sprintf(": schema %q does not exist: create it first", c.Schema)
	case undefinedTable:
		return fmt.Sprintf(": table %q in schema %q was migrated but no longer exists: restore it, or drop its version table too",
			c.Table, c.Schema)
	case lockNotAvailable:
		return fmt.Sprintf(": another migration or an open transaction held a conflicting lock for %s: retry after it has ended",
			c.LockTimeout.Round(time.Millisecond))
	case duplicateTable:
		return fmt.Sprintf(": table %q exists in schema %q and was not created by this package: "+
			"migrate it with the tool that created it, or use a different Table", c.Table, c.Schema)
	case insufficientRight:
		return fmt.Sprintf(": reading the schema version needs USAGE on the schema and SELECT on table %q; for anything else "+
			"the role needs USAGE and CREATE on schema %q, and must own table %q to change it",
			sqlgen.VersionTable(c.Table), c.Schema, c.Table)
	case notSupported:
		return ": if the server is a standby, connect to the primary"
	default:
		return ""
	}
}
