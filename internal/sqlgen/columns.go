package sqlgen

import (
	"slices"
	"strings"

	"github.com/txidem/txidem-go/internal/layout"
)

// columns fills in what depends on the columns of the table that a text is about. The places of parameters stay, and so does
// {table}. Each place is followed by its text, as strings.NewReplacer wants them.
func (t Table) columns(text string) string {
	places := ownTable
	if t.Layout.Expiry == layout.ByColumn {
		places = babelQueueTable
	}
	if t.php {
		places = slices.Concat(phpTable, places) // the first text for a place wins
	}
	places = append(places[:len(places):len(places)], t.timeColumn()...)
	places = append(places, t.fingerprintColumn()...)
	places = append(places, t.ownership()...)
	places = append(places, t.beforeIt()...)
	places = append(places, t.onServers()...)
	places = append(places, t.serverColumns()...)
	r := strings.NewReplacer(append(places, "{processing}", t.processing(), "{expired}", t.expired())...)
	return r.Replace(r.Replace(text)) // what is filled in has places of its own
}

// ownTable is one of txidem's own.
var ownTable = []string{
	"{consumer}", ", consumer",
	"{its consumer}", ", $2::text",
	"{and consumer}", " AND consumer = $2::text",
	"{unused}", "",
	"{columns}", "processed_at",
	"{at}", "processed_at",
	"{record time}", recordTime,
	"{end}", recordTime,
	"{removed at}", "processed_at",
}

// babelQueueTable is the one that BabelQueue's consumers fill. It has no consumer, so that this parameter is only given its
// type.
var babelQueueTable = []string{
	"{consumer}", "",
	"{its consumer}", "",
	"{and consumer}", " AND $2::text IS NOT NULL",
	"{unused}", ", $2::text",
	"{columns}", "created_at, expires_at",
	"{at}", "created_at",
	"{record time}", "created_at",
	"{end}", "expires_at",
	"{removed at}", "least(created_at, expires_at)",
}

// processing are the values of the columns that say when a message was processed.
func (t Table) processing() string {
	switch {
	case t.Held:
		return "NULL::timestamptz"
	case t.Layout.Expiry == layout.ByColumn && t.Retention > 0:
		return "statement_timestamp(), statement_timestamp() + " + interval(t.Retention)
	case t.Layout.Expiry == layout.ByColumn:
		return "statement_timestamp(), NULL::timestamptz"
	default:
		return "statement_timestamp()"
	}
}

// timeColumn is for the time of the message, in a table that has it in the key. Where several messages are looked for, = ANY
// tells the planner which partitions they can be in: a join alone opens, and locks, all of them.
func (t Table) timeColumn() []string {
	if !t.Layout.TimeInKey() {
		return []string{
			"{time}", "", "{its time}", "", "{each time}", "",
			"{and time}", "", "{and each time}", "", "{and all times}", "", "{and inserted time}", "",
			"{among}", "message_id = ANY ($1::text[])",
		}
	}
	const amongTimes = " AND record.message_time = ANY ({made}::timestamptz[])"
	return []string{
		"{time}", ", message_time",
		"{its time}", ", {made}::timestamptz",
		"{each time}", ", given.made",
		"{and time}", " AND message_time = {made}::timestamptz",
		"{and each time}", " AND message_time = given.made",
		"{and inserted time}", " AND message_time = inserted.message_time",
		"{among}", "(message_id, message_time) IN (SELECT id, made FROM {given})" + amongTimes,
		"{and all times}", " AND record.message_time = given.made" + amongTimes,
	}
}

// fingerprintColumn: the array is used again where a join would keep a distributed engine from sending the look to its
// servers.
func (t Table) fingerprintColumn() []string {
	if !t.Fingerprints {
		return []string{
			"{fingerprint}", "", "{its fingerprint}", "", "{each fingerprint}", "", "{other}", "false", "{any other}", "false",
		}
	}
	return []string{
		"{fingerprint}", ", fingerprint",
		"{its fingerprint}", ", {last}::bytea",
		"{each fingerprint}", ", given.fingerprint",
		"{other}", "coalesce(record.fingerprint <> {last}::bytea, false)",
		"{any other}", "coalesce(record.fingerprint <> ({last}::bytea[])[array_position($1::text[], record.message_id)], false)",
	}
}

// beforeIt: only what is new in the former table is claimed.
func (t Table) beforeIt() []string {
	if t.Former == "" {
		return []string{"{and before}", "", "{and each before}", ""}
	}
	return []string{"{and before}", ", before", "{and each before}", " JOIN before ON before.message_id = given.id"}
}

// expired is the expression for the time of a record that has expired, or of a lease that has ended.
func (t Table) expired() string {
	if t.Layout.Expiry == layout.ByColumn {
		return "CASE WHEN expires_at <= statement_timestamp() THEN " + micros("created_at") + " END"
	}
	processed := ""
	if t.Retention > 0 {
		processed = "\n    WHEN isfinite(processed_at) AND processed_at < {low} THEN " + micros("processed_at")
	}
	return "CASE WHEN processed_at IS NULL AND " + leaseEnd + " < statement_timestamp() THEN " + micros(leaseEnd) + processed + " END"
}

func micros(time string) string { return "(extract(epoch FROM " + time + ") * 1000000)::bigint" }
