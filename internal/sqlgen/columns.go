package sqlgen

import (
	"slices"
	"strings"

	"github.com/txidem/txidem-go/internal/layout"
)

// columns holds the column lists and expressions that follow from a table's layout. The examples are for layout.Plain.
type columns struct {
	Key     string // message_id, consumer
	Columns string // those that a claim inserts: message_id, consumer, processed_at
	Values  string // their values after the id: $2::text, statement_timestamp()

	ConsumerMatches    string // consumer = $2::text
	KeyMatches         string // message_id = $1::text AND consumer = $2::text
	FingerprintDiffers string // false, unless fingerprints are compared

	timestamps
}

// timestamps holds the expressions for the times of a record, whose alias must be "record".
type timestamps struct {
	ProcessedAt string // NULL while the message is held
	Deadline    string // see layout.Layout.DeadlineColumn
	RecordTime  string // ProcessedAt, or the end of the lease while the message is held
	HorizonTime string // the time by which removing the record advances the horizon
}

// forever is the processing time of an imported record that never expires. It is finite so that Replay finds the record.
const forever = `timestamptz '9999-12-31 00:00+00'`

func (t Table) columns(s *statement) columns {
	c := columns{Key: strings.Join(t.Layout.Key, ", "), FingerprintDiffers: "false", timestamps: t.timestamps()}
	var values []string

	consumer := s.consumer + "::text"
	c.ConsumerMatches = consumer + " IS NOT NULL" // only gives the parameter a type
	if t.Layout.ConsumerInKey() {
		c.ConsumerMatches = "consumer = " + consumer
		values = append(values, consumer)
	}
	c.KeyMatches = "message_id = $1::text AND " + c.ConsumerMatches
	if t.Layout.TimeInKey() {
		c.KeyMatches += " AND message_time = " + s.Time
		values = append(values, s.Time)
	}

	stateNames, stateValues := t.claimedState()
	names, values := slices.Concat(t.Layout.Key, stateNames), append(values, stateValues...)
	if t.Fingerprints {
		inserted, compared := s.fingerprint()
		names, values = append(names, "fingerprint"), append(values, inserted)
		c.FingerprintDiffers = "coalesce(record.fingerprint <> " + compared + ", false)"
	}
	c.Columns, c.Values = strings.Join(names, ", "), strings.Join(values, ", ")
	return c
}

// claimedState returns the columns and values that record a message as processed or held.
func (t Table) claimedState() (names, values []string) {
	const now, null = "statement_timestamp()", "NULL::timestamptz"
	switch {
	case t.php:
		return []string{"state"}, []string{"'seen'"}
	case t.Held:
		return t.Layout.Times, []string{null}
	case t.Layout.Expiry != layout.ByColumn:
		return t.Layout.Times, []string{now}
	case t.Retention > 0:
		return t.Layout.Times, []string{now, now + " + " + interval(t.Retention)}
	default:
		return t.Layout.Times, []string{now, null}
	}
}

// fingerprint returns the message's fingerprint for a claim and for a lookup. The lookup indexes the array, because a join would
// keep Citus from pushing it down to the workers.
func (s *statement) fingerprint() (inserted, compared string) {
	value := s.Extra(1) + "::bytea"
	if s.many {
		return "given.fingerprint", "(" + value + "[])[array_position($1::text[], record.message_id)]"
	}
	return value, value
}

func (t Table) timestamps() timestamps {
	at, deadline := t.Layout.ProcessedColumn, t.Layout.DeadlineColumn
	switch {
	case t.php:
		// A row in the state 'seen' is processed, has no time and never expires. Any other row is a claim.
		const ifSeen = "(CASE WHEN state = 'seen' THEN " + forever
		at = ifSeen + " END)"
		return timestamps{ProcessedAt: at, RecordTime: ifSeen + " ELSE to_timestamp(expires_at) END)", HorizonTime: at}
	case t.Layout.Expiry == layout.ByColumn:
		return timestamps{ProcessedAt: at, Deadline: deadline, RecordTime: at, HorizonTime: "least(" + at + ", " + deadline + ")"}
	case !t.Layout.Sharded:
		// This is NULL if the column does not exist, so a program can be deployed before the migration that adds leases. It is
		// evaluated for held messages only. Citus rejects it, because it depends on the row and is not immutable.
		deadline = "(to_jsonb(record) ->> " + literal(deadline) + ")::timestamptz"
	}
	return timestamps{ProcessedAt: at, Deadline: deadline, RecordTime: "coalesce(" + at + ", " + deadline + ")", HorizonTime: at}
}
