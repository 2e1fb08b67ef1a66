// Package layout describes the kinds of record table. The library, the migrations and the CLI select a Layout once, and
// then only ask for its properties. CONTRIBUTING.md lists the steps to add one.
package layout

import "slices"

// The default table names.
const (
	DefaultTable           = "txidem_messages"
	DefaultBabelQueueTable = "babelqueue_idempotency"
	DefaultPHPTable        = "bq_idempotency" // of BabelQueue's PHP store, which can only be a Config.Former table
)

// Layout describes one kind of record table.
type Layout struct {
	Name         string // of its constant in package txidem
	DefaultTable string
	Migrations   string // the directory in migrations.FS whose files override the top-level ones, if any

	Key             []string // the columns of the unique index, in order
	BinaryCollation bool     // the key's text columns use COLLATE "C"
	Times           []string // the timestamp columns outside the key that a claim needs; ProcessedColumn is first
	ProcessedColumn string   // when the message was processed
	DeadlineColumn  string   // when the lease ends or, with ByColumn, when the record expires
	Expiry          Expiry

	Sharded  bool      // Citus distributes the table by message_id
	Features []Feature // what the table supports besides claims
	Replaces *Layout   // the layout of a Config.Former table; nil if there cannot be one
}

// Expiry says how the records of a layout expire.
type Expiry int

const (
	// ByAge records expire one retention after their processed_at.
	ByAge Expiry = iota

	// ByPartition records also expire by age, and are removed by dropping the partition of their message_time.
	ByPartition

	// ByColumn records store their own expires_at, so they can expire without a configured retention.
	ByColumn
)

// Feature is something that not every layout supports. Its value is its name in error messages.
type Feature string

// The optional features.
const (
	Leases       Feature = "leases"
	Fingerprints Feature = "fingerprints"
	Results      Feature = "stored results"
	Horizon      Feature = "horizons"
)

// The layouts. See the txidem.Layout constants.
var (
	Plain = &Layout{
		Name: "LayoutPlain", DefaultTable: DefaultTable,
		Key: []string{"message_id", "consumer"}, BinaryCollation: true,
		Times: []string{"processed_at"}, ProcessedColumn: "processed_at", DeadlineColumn: "lease_until", Expiry: ByAge,
		Features: []Feature{Leases, Fingerprints, Results, Horizon},
		Replaces: BabelQueue,
	}
	Partitioned = &Layout{
		Name: "LayoutPartitioned", DefaultTable: DefaultTable, Migrations: "partitioned",
		Key: []string{"message_id", "consumer", "message_time"}, BinaryCollation: true,
		Times: []string{"processed_at"}, ProcessedColumn: "processed_at", DeadlineColumn: "lease_until", Expiry: ByPartition,
		Features: []Feature{Leases, Fingerprints, Results, Horizon},
		Replaces: Plain,
	}
	BabelQueue = &Layout{
		Name: "LayoutBabelQueue", DefaultTable: DefaultBabelQueueTable, Migrations: "babelqueue",
		Key:   []string{"message_id"},
		Times: []string{"created_at", "expires_at"}, ProcessedColumn: "created_at", DeadlineColumn: "expires_at", Expiry: ByColumn,
		Features: []Feature{Horizon},
	}
	Distributed = &Layout{
		Name: "LayoutDistributed", DefaultTable: DefaultTable,
		Key: []string{"message_id", "consumer"}, BinaryCollation: true,
		Times: []string{"processed_at"}, ProcessedColumn: "processed_at", DeadlineColumn: "lease_until", Expiry: ByAge,
		Sharded:  true,
		Features: []Feature{Leases, Fingerprints, Results},
	}
)

// All lists the layouts in the order of the txidem.Layout constants.
var All = []*Layout{Plain, Partitioned, BabelQueue, Distributed}

// Of returns the layout of a txidem.Layout constant, or nil for any other value.
func Of[L ~int](constant L) *Layout {
	if constant < 0 || int(constant) >= len(All) {
		return nil
	}
	return All[constant]
}

// OfMigrations returns the layout that the BabelQueue and PartitionBy fields of a migrations.Config select. A Distributed table
// is migrated as a Plain one.
func OfMigrations[I ~int](babelQueue bool, partitionBy I) *Layout {
	switch {
	case babelQueue:
		return BabelQueue
	case partitionBy != 0:
		return Partitioned
	default:
		return Plain
	}
}

// Supports reports whether the layout has a feature.
func (l *Layout) Supports(f Feature) bool { return slices.Contains(l.Features, f) }

// ConsumerInKey reports whether several consumers can share the table.
func (l *Layout) ConsumerInKey() bool { return slices.Contains(l.Key, "consumer") }

// TimeInKey reports whether a record can only be found or created with the time of its message.
func (l *Layout) TimeInKey() bool { return slices.Contains(l.Key, "message_time") }
