// Package sqlgen renders the statements that claim, read and remove records.
//
// Statements that depend on the table are templates in sql/; start with claim.sql.tmpl. Each is executed once with a view, which
// supplies names, column lists and parameter numbers. A template named "citus/x", "php/x" or "former/x" replaces "x" for such
// a table. Comments between templates are not sent to the server. testdata/ shows the rendered statements.
//
// Every parameter is cast, because the exec and simple-protocol modes of pgx leave its type to the server. All statements work
// on PostgreSQL 14.
package sqlgen

import (
	"time"

	"github.com/txidem/txidem-go/internal/layout"
)

// Table is what statements are rendered for.
type Table struct {
	Schema, Name string

	// Retention is the age at which records expire; 0: never.
	Retention time.Duration

	// Former names a table in the same schema whose records also count, or is empty. Its layout is Layout.Replaces. Every
	// message is claimed there first.
	Former string

	// FormerPHP says that Former is the table of BabelQueue's PHP store. FormerIDLimit is the length of its ids; 0: no limit.
	FormerPHP     bool
	FormerIDLimit int
	php           bool // this is that table

	// Horizons are the horizon tables that timed statements read. While the role can read another one, they claim only
	// messages younger than Recent.
	Horizons Horizons
	Recent   time.Duration

	// OnlyRecent makes the claim of a single message insert nothing unless it is younger than Recent, which is cheaper to test.
	OnlyRecent bool

	// Layout is required. If the message's time is in the key, each statement about records has one more parameter after its
	// documented ones: that time, or an array of times.
	Layout *layout.Layout

	// Fingerprints adds a last parameter to claims and lookups: the message's fingerprint, or NULL.
	Fingerprints bool

	// Held says that a claim holds its message instead of having processed it: processed_at is left NULL.
	Held bool

	// BabelQueue selects the layout for Expired if Layout is nil.
	//
	// Deprecated: Set Layout. Earlier releases of the CLI set this field, and must work with this library.
	BabelQueue bool
}

// Statements holds the statements that deliveries use. The rows of lookups, Clear, Claims.Many and Claims.Joined end with one
// more column: the server's id under synchronous replication, otherwise 0. Mark, Claims.One and Claims.Pipeline return a second
// row instead.
type Statements struct {
	// Claim inserts the record of a message that has none.
	Claim Claims

	// ClaimTimed is Claim for messages whose time is known. It skips those that are older than the retention or the horizon, or
	// further ahead than FutureTolerance. It takes the time as one more parameter, even if that is not in the key.
	ClaimTimed Claims

	// Clear deletes an expired record or lease before a claim. If another transaction has changed the record, Clear waits for
	// it and leaves the record. Parameters: message id, consumer, lock_timeout and, after the message's time, the record's time
	// from a lookup. With a Former, one more follows: whether this is a replay. It returns the same row as Claims.Joined.
	Clear string

	// Look reads records.
	Look Lookups

	// LookTimed is Look with the message's time as one more parameter. It also returns a row for a message without a record.
	LookTimed Lookups

	// LookSwept is LookTimed that also compares the time with the horizon.
	LookSwept Lookups

	// Mark marks the transaction of a message without an id. Parameter: idle_in_transaction_session_timeout.
	Mark string

	// Delete deletes the record of a processed message, but not a lease, and returns a row if it did. Parameters: message id,
	// consumer.
	Delete string

	// Processed returns when a message was processed, in microseconds since 1970, or no row. Parameters: message id, consumer.
	Processed string

	// DeleteMany deletes records that the current transaction inserted. Parameters: array of message ids, consumer.
	DeleteMany string
}

// New renders the statements for a table.
func New(t Table) Statements {
	return Statements{
		Claim:      t.claims(false),
		ClaimTimed: t.claims(true),
		Clear:      t.render("clear", options{fixed: 3}),
		Look:       t.lookups(options{Timed: t.Layout.TimeInKey()}),
		LookTimed:  t.lookups(options{Timed: true}),
		LookSwept:  t.lookups(options{Timed: true, horizons: true}),
		Mark:       t.render("mark", options{}),
		Delete:     t.render("delete one", options{}),
		Processed:  t.render("processed at", options{}),
		DeleteMany: t.render("delete many", options{many: true}),
	}
}
