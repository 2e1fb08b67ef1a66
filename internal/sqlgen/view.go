package sqlgen

import (
	"cmp"
	"strconv"
	"time"

	"github.com/txidem/txidem-go/internal/layout"
)

// options select the form of one statement. The templates read the exported fields.
type options struct {
	fixed    int    // the number of parameters before the message's time; default 2, the message id and the consumer
	consumer string // the consumer, in SQL; default $2
	time     string // the message's time, in SQL; default: the parameter after the fixed ones
	many     bool   // the parameters that describe the message are arrays
	horizons bool   // compare the message's time with the horizons

	Timed         bool   // compare the message's time with the clock
	Marks         bool   // claims: mark the transaction
	Pipeline      bool   // claims: fail if no record is inserted
	Quick         bool   // lookups: see Lookups.Quick
	EvenIfExpired bool   // leases: see Leases.Revive
	SkipLocked    bool   // sweeps: see Sweep.DeleteFree
	Condition     string // sweeps: which records to delete, in SQL
	Age           string // the Expired condition: the number of seconds, in SQL
	MoveOptions
}

// statement is the template data that the table and the former table share. Its strings are SQL.
type statement struct {
	options
	window

	Time  string // the message's time: $5::timestamptz, or given.made for arrays
	Times string // the array of message times: $5::timestamptz[]
	Given string // the array parameters as a table: unnest($1::text[], $5::timestamptz[]) AS given (id, made)

	Horizons       []*view // the tables whose horizon the statement reads
	UnreadHorizons []*view // the other tables that can have a horizon

	Retention  time.Duration
	OnlyRecent bool
	IDLimit    int // of the former table

	lastKeyParameter int
}

// Extra returns the nth parameter after the fixed ones and the message's time.
func (s *statement) Extra(n int) string { return parameter(s.lastKeyParameter + n) }

// view is the dot of a template: one table within one statement. Its strings are SQL.
type view struct {
	*statement
	columns
	server

	Table, Horizon string // quoted and qualified
	HorizonBit     Horizons
	Former         *view // nil if there is none

	ConsumerInKey, TimeInKey, ExpiresByColumn, Sharded, PHP bool
}

func (t Table) view(o options) *view {
	s := t.statement(o)
	v := s.addTable(t, OwnHorizon)
	if t.Former != "" {
		v.Former = s.addTable(t.formerTable(), FormerHorizon)
	}
	return v
}

func (t Table) statement(o options) *statement {
	o.fixed = cmp.Or(o.fixed, 2)
	o.consumer = cmp.Or(o.consumer, "$2")
	o.time = cmp.Or(o.time, parameter(o.fixed+1))
	s := &statement{
		options: o, window: t.window(), Time: o.time + "::timestamptz", Times: o.time + "::timestamptz[]",
		Retention: t.Retention, OnlyRecent: t.OnlyRecent && !o.many, IDLimit: t.FormerIDLimit, lastKeyParameter: o.fixed,
	}
	arrays, names := "$1::text[]", "id"
	if o.Timed || t.Layout.TimeInKey() {
		arrays, names = arrays+", "+s.Times, names+", made"
		s.lastKeyParameter++
	}
	if t.Fingerprints {
		arrays, names = arrays+", "+s.Extra(1)+"::bytea[]", names+", fingerprint"
	}
	if o.many {
		s.Time, s.Given = "given.made", "unnest("+arrays+") AS given ("+names+")"
	}
	return s
}

// addTable returns the view of a table, and lists it among the statement's horizons.
func (s *statement) addTable(t Table, bit Horizons) *view {
	v := &view{
		statement: s, columns: t.columns(s), server: t.server(),
		Table: Qualify(t.Schema, t.Name), Horizon: Qualify(t.Schema, HorizonTable(t.Name)), HorizonBit: bit,
		ConsumerInKey: t.Layout.ConsumerInKey(), TimeInKey: t.Layout.TimeInKey(),
		ExpiresByColumn: t.Layout.Expiry == layout.ByColumn, Sharded: t.Layout.Sharded, PHP: t.php,
	}
	if s.horizons && t.Layout.Supports(layout.Horizon) {
		if t.Horizons&bit != 0 {
			s.Horizons = append(s.Horizons, v)
		} else {
			s.UnreadHorizons = append(s.UnreadHorizons, v)
		}
	}
	return v
}

func (t Table) formerTable() Table {
	former := t.Layout.Replaces
	return Table{
		Schema: t.Schema, Name: t.Former, Layout: former, php: t.FormerPHP, Retention: t.Retention, Horizons: t.Horizons,
		Fingerprints: t.Fingerprints && former.Supports(layout.Fingerprints),
	}
}

func parameter(n int) string { return "$" + strconv.Itoa(n) }
