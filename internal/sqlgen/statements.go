// Package sqlgen holds the statements that claim, look at and remove records, rendered for one table.
//
// All parameters are cast: without a cast the exec and simple-protocol modes of pgx leave the server to guess. Only SQL
// that PostgreSQL 14 has is used.
package sqlgen

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/txidem/txidem-go/internal/layout"
)

// Table is what statements are rendered for.
type Table struct {
	Schema, Name string

	// Retention is the age at which records expire; 0: never.
	Retention time.Duration

	// Former is the name of another table, in the same schema, whose records count as well: each claim is made there first.
	// For a Partitioned one it is txidem's plain one, for that BabelQueue's. Empty: there is none.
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

	// Fingerprints are compared: claims and looks have one more parameter, their last, the message's fingerprint or NULL.
	Fingerprints bool

	// Held says that a claim holds its message instead of having processed it: processed_at is left NULL.
	Held bool

	// BabelQueue selects the layout for Expired if Layout is nil.
	//
	// Deprecated: Set Layout. Earlier releases of the CLI set this field, and must work with this library.
	BabelQueue bool
}

// Statements are the statements for one table. They are rendered once, when a Guard is made. The rows of lookups, Clear,
// Claims.Many and Claims.Joined end with one more column: the server's id under synchronous replication, otherwise 0. Mark,
// Claims.One and Claims.Pipeline return a second row instead.
type Statements struct {
	// Claim inserts the record of a message that has none.
	Claim Claims

	// ClaimTimed is Claim for messages whose time is known: it makes no record of one that is older than the retention or the
	// horizon, or from further ahead than FutureTolerance. One more parameter, unless Partitioned has it already: the time.
	ClaimTimed Claims

	// Clear makes room for a claim behind it: it removes a record that has expired, or a lease that has ended. It waits for
	// a transaction that has changed the record, as a claim does, and leaves it alone then. Parameters: message id,
	// consumer, lock_timeout, and as its last the time of the record as a look has returned it. It returns what Joined does.
	// With a Former, one more parameter follows: whether the message is replayed.
	Clear string

	// Look reads records.
	Look Looks

	// LookTimed is Look for messages whose time is known, with the parameter that ClaimTimed has more. It returns a row for
	// each message, also when it has no record.
	LookTimed Looks

	// LookSwept is LookTimed that also compares the time with the horizon.
	LookSwept Looks

	// Mark marks the transaction of a message without an id, as Claim does for the others.
	// Parameter: idle_in_transaction_session_timeout.
	Mark string

	// Delete removes the record of a processed message and leaves one alone that somebody holds. Parameters: message id,
	// consumer. It returns one row when it removed one.
	Delete string

	// Processed reads when a message was processed, in microseconds since 1970, for Clear. Parameters: message id, consumer.
	// It returns a row when it was.
	Processed string

	// DeleteMany removes the records of several messages, which are the running transaction's own. Parameters: array of
	// message ids, consumer.
	DeleteMany string
}

// Claims are the forms of a claim. Each waits at most $3 (a lock_timeout) for a copy in flight.
type Claims struct {
	// One claims a message and marks the transaction (see Commit). Parameters: message id, consumer, lock_timeout,
	// idle_in_transaction_session_timeout. It returns one row when the claim is ours, and none otherwise: then lock_timeout
	// is left at $3, and the transaction is to be rolled back.
	One string

	// Pipeline is One for a transaction whose other statements are on their way already: where the claim is not ours it
	// fails, with NotClaimedText in the error, so that the server passes over them. It returns one row.
	Pipeline string

	// Many is One for several messages of a consumer. $1 is an array of message ids, in ascending order of their bytes and
	// without repetitions, and the parameters behind the fourth are arrays too. It returns one row: the ids that are ours,
	// NULL when there is none, and lock_timeout, which is as before whatever was claimed.
	Many string

	// Joined is One for a transaction that somebody else owns: it is not marked, has no fourth parameter, and lock_timeout
	// is as before whatever was found. It returns one row: the number of records made, and lock_timeout.
	Joined string
}

// Looks are the forms of a look. Each returns a row for each record that is there, with its state (RecordNone and
// following), its time in microseconds since 1970 if it has expired, or NULL, what the clock says of the message's time
// (TimeFits and following), and whether the record has another fingerprint than the message. The time of a record is its
// processed_at, or the end of a lease.
type Looks struct {
	// One looks at one record. Parameters: message id, consumer.
	One string

	// Quick is a cheaper One that can report RecordOurs for any processed record once the transaction has written.
	Quick string

	// Many is One for several messages: $1 is an array of message ids, and the parameters behind the second are arrays too.
	// The message id is the first column. Where One returns a row for each message, Many has that row also beside the one of
	// the record.
	Many string
}

// The states of a record, as Look returns them.
const (
	RecordNone      = iota
	RecordHeld      // processed_at is NULL: somebody holds the message and has not processed it
	RecordProcessed // some transaction processed the message and committed
	RecordOurs      // the running transaction wrote it
)

// What the server's clock says of the time of a message, as Look returns it.
const (
	TimeFits       = iota // or is not known
	TimeTooOld            // older than the retention
	TimeFromFuture        // further ahead than FutureTolerance
	TimeSwept             // within the retention, but not after the horizon
	TimeUnchecked         // added to the Horizons that have to be read to tell
)

// FutureTolerance is how far ahead of the server's clock the time of a message may be: the clocks of producers differ.
const FutureTolerance = 5 * time.Minute

// New renders the statements for a table.
func New(t Table) Statements {
	s := Statements{
		Claim:      t.claims(false),
		ClaimTimed: t.claims(true),
		Clear:      t.render(t.clear(), 4, false),
		Look:       t.looks(lookOne, lookMany, false),
		LookTimed:  t.timedLooks(""),
		LookSwept:  t.timedLooks("{behind horizon}"),
		Mark:       mark,
		Delete:     t.render(t.orBefore(deleteOne, deletedOfBoth), 3, false),
		Processed:  t.render(t.orBefore(processedAt, firstOfBoth), 3, false),
		DeleteMany: t.render(t.orBefore(deleteMany, allOfBoth), 3, false),
	}
	if t.Layout.TimeInKey() {
		s.Look = s.LookTimed // each record is found by its time
	}
	return s
}

// timedLooks renders the lookups of messages whose time is known, with further cases for that time.
func (t Table) timedLooks(cases string) Looks {
	with := strings.NewReplacer("{more cases}", cases).Replace
	return t.looks(with(lookOneTimed), with(lookManyTimed), true)
}

func (t Table) looks(one, many string, timed bool) Looks {
	render := func(text, both string) string { return t.render(t.orBefore(text, both), 3, timed) }
	quick := one
	if t.Former == "" { // otherwise a duplicate's claim can write
		quick = strings.Replace(one, inProgress, hasWritten, 1)
	}
	return Looks{One: render(one, oneOfBoth), Quick: render(quick, oneOfBoth), Many: render(many, manyOfBoth)}
}

// claims renders the forms of a claim.
func (t Table) claims(timed bool) Claims {
	const marked, joined = 5, 4 // the first parameter of the record's own
	return Claims{
		One:      t.render(t.claimOne(setsMark, claimed), marked, timed),
		Pipeline: t.render(t.claimOne(setsMark, claimedOrFail), marked, timed),
		Many:     t.render(claim(setsMark, t.before(insertMany), insertMany, claimedMany), marked, timed),
		Joined:   t.render(t.claimOne("", counted), joined, timed),
	}
}

// render fills in what depends on the table. The parameters of the record's own begin at own; timed says that the time of
// the message is one of them, as it always is where it is in the key, and to be compared with the clock.
func (t Table) render(text string, own int, timed bool) string {
	text = t.columns(text)
	made, lists, names := parameter(own), "$1::text[]", "id" // of unnest
	if timed || t.Layout.TimeInKey() {
		lists, names = lists+", "+made+"::timestamptz[]", names+", made"
		own++
	}
	if t.Fingerprints {
		lists, names = lists+", "+parameter(own)+"::bytea[]", names+", fingerprint"
	}
	places := []string{"{within}", "", "{all within}", "", "{as inserted}", "", "{recheck}", ""}
	if timed {
		places = t.horizonPlaces()
	}
	r := strings.NewReplacer(append(places,
		"{low}", t.low(), "{high}", t.high(),
		"{given}", "unnest("+lists+") AS given ("+names+")",
		"{made}", made, "{last}", parameter(own), "{behind last}", parameter(own+1),
		"{lease end}", micros("lease_until - 'epoch'::timestamptz"))...)
	text = r.Replace(r.Replace(text)) // what is filled in has places of its own
	return t.names(text)
}

func parameter(n int) string { return "$" + strconv.Itoa(n) }

// low is, by the clock of the statement and not by that of a transaction that may be old, the time of the oldest message
// that is not too old.
func (t Table) low() string {
	if t.Retention == 0 {
		return "'-infinity'"
	}
	return "statement_timestamp() - " + interval(t.Retention)
}

// high is the time of the newest acceptable message. Where no record expires, a time in the future does no harm.
func (t Table) high() string {
	if t.Retention == 0 && !t.Layout.TimeInKey() {
		return "'infinity'"
	}
	return "statement_timestamp() + " + interval(FutureTolerance)
}

// interval writes a time for the server, rounded up to a second.
func interval(d time.Duration) string { return fmt.Sprintf("make_interval(secs => %d)", Seconds(d)) }

// Seconds rounds up. It does not overflow, as a sum with d would.
func Seconds(d time.Duration) int64 {
	n := int64(d / time.Second)
	if d%time.Second > 0 {
		n++
	}
	return n
}
