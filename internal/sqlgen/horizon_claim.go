package sqlgen

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// Horizons is a set of horizon tables.
type Horizons int

// The horizon tables of Table.Name and Table.Former.
const (
	OwnHorizon Horizons = 1 << iota
	FormerHorizon
)

// SweptText is found in the error of a claim that lost a race with a sweep.
const SweptText = "txidem: the record was swept during the claim"

const (
	// sweptUntil lists both horizons that apply, each NULL if it has no row. Two index lookups are cheaper than the bitmap scan
	// and aggregate of a single subquery.
	sweptUntil = `(SELECT swept_until FROM {horizon} WHERE consumer = ''),
      (SELECT swept_until FROM {horizon} WHERE consumer = $2::text)`

	// sweptMeanwhile decides the race with a sweep that commits after the claim's snapshot was taken: the claim sees the old
	// horizon, and its INSERT finds the key free. The snapshot then still shows the deleted record. Looking for that on every
	// claim would make SERIALIZABLE claims conflict on index pages, so it is skipped if the horizon has no newer version.
	//
	// Relied on: RETURNING runs after the INSERT, subqueries run when first needed, and xmax is not subject to the snapshot.
	sweptMeanwhile = `NOT EXISTS (SELECT FROM {horizon} WHERE consumer = '' AND xmax = 0)
    AND (SELECT true FROM {table} WHERE message_id = inserted.message_id{and consumer}{and inserted time})`
)

// eachHorizon renders a text for each table in a set. A distributed table has no horizon, because its claims run on workers.
func (t Table) eachHorizon(set Horizons, text string) (all []string) {
	with := func(h Horizons) string { return strings.ReplaceAll(text, "{bit}", fmt.Sprint(h)) }
	if set&OwnHorizon != 0 && !t.Layout.Sharded {
		all = append(all, t.columns(with(OwnHorizon)))
	}
	if set&FormerHorizon != 0 && t.Former != "" {
		all = append(all, strings.ReplaceAll(t.inFormer(with(FormerHorizon)), "{horizon", "{former horizon"))
	}
	return all
}

// unreadHorizons is an expression for the Horizons that the role can read but the statement does not. It is empty if there
// can be none.
func (t Table) unreadHorizons() string {
	return strings.Join(t.eachHorizon(^t.Horizons, "CASE WHEN "+horizonReadable+" THEN {bit} ELSE 0 END"), " + ")
}

// ReadableHorizons renders a query for the Horizons that the role can read.
func (t Table) ReadableHorizons() string {
	return t.names("SELECT " + cmp.Or(t.unreadHorizons(), "0"))
}

// horizonPlaces fills in the horizon's part of the statements for messages whose time is known.
func (t Table) horizonPlaces() []string {
	var ahead, clock, alias, recheck string
	if t.Horizons != 0 {
		until := "greatest('-infinity', " + strings.Join(t.eachHorizon(t.Horizons, sweptUntil), ", ") + ")"
		ahead = "\n    AND given.made > " + until
		clock = fmt.Sprintf("\n    WHEN given.made <= %s THEN %d", until, TimeSwept)
		alias = " AS inserted"
		recheck = ", (CASE WHEN " + strings.Join(t.eachHorizon(t.Horizons, sweptMeanwhile), "\n    OR ") +
			"\n    THEN '" + SweptText + "' END)::int"
	}
	if unread := t.unreadHorizons(); unread != "" {
		recent := "statement_timestamp() - " + interval(t.Recent.Truncate(time.Second))
		ahead += fmt.Sprintf("\n    AND (given.made > %s OR %s = 0)", recent, unread)
		clock += fmt.Sprintf("\n    WHEN given.made <= %s THEN coalesce(%d + nullif(%s, 0), 0)", recent, TimeUnchecked, unread)
	}
	one := within + strings.ReplaceAll(ahead, "given.made", "{made}::timestamptz")
	if t.OnlyRecent {
		age := min(t.Recent, cmp.Or(t.Retention, t.Recent)).Truncate(time.Second)
		one = strings.Replace(within, "{low}", "statement_timestamp() - "+interval(age), 1)
	}
	return []string{
		"{within}", one, "{all within}", allWithin + ahead,
		"{behind horizon}", clock, "{as inserted}", alias, "{recheck}", recheck,
	}
}
