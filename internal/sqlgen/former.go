package sqlgen

import "strings"

// The statements about two tables, while records move from one to the other. A program that does not know of the move yet
// has its records in the former table only, so that the key there decides between the two.

// formerTable is what is known of the former table.
func (t Table) formerTable() Table {
	return Table{
		Schema: t.Schema, Name: t.Former, Retention: t.Retention,
		Layout: t.Layout.Replaces, php: t.FormerPHP, Fingerprints: t.Fingerprints && t.Layout.TimeInKey(),
	}
}

// inFormer is a statement for the former table, with the parameters that it has for the new one.
func (t Table) inFormer(text string) string {
	return strings.NewReplacer("{table}", "{former}", "{as inserted}", "", "{recheck}", "").Replace(t.formerTable().columns(text))
}

// before is what a claim does in the former table first.
func (t Table) before(text string) string {
	if t.Former == "" {
		return ""
	}
	if t.FormerIDLimit > 0 && (text == insertOne || text == insertMany) {
		return t.beforeLimited(text)
	}
	return "\nbefore AS (\n  " + t.inFormer(text) + "\n),"
}

// orBefore puts a statement for one table into the form for both, where there are two.
func (t Table) orBefore(text, both string) string {
	if t.Former == "" {
		return text
	}
	return strings.NewReplacer("{own}", text, "{before}", t.inFormer(text)).Replace(both)
}

// The conditions of Clear. Of two tables each can have a record that has expired, with a time of its own: all go that are
// not younger than the one which the look has returned. So does what a claim in this transaction has left in the former
// table when it met a record in the new one.
//
// A replay instead removes any processed record from the former table, and exactly the one it found from the new table. That
// may be dated in the future, and resolving a lost COMMIT must not remove the replay's own record.
const (
	stale         = `{record time} = {last}::timestamptz`
	staleOfBoth   = `(` + stale + ` OR {record time} < {last}::timestamptz AND NOT {behind last}::boolean)`
	staleInFormer = `CASE WHEN ` + staleOfBoth + `
      OR {at} IS NOT NULL AND {behind last}::boolean THEN true
    ELSE ` + inProgress + ` END`
)

// clear is Statements.Clear.
func (t Table) clear() string {
	with := func(condition string) string { return strings.ReplaceAll(clearOne, "{stale}", condition) }
	if t.Former == "" {
		return claim("", "", with(stale), counted)
	}
	return claim("", t.before(with(staleInFormer)), with(staleOfBoth), counted)
}

// mostAlive is the order of the two records of a message. The claim has left a record of its own in the former table when it
// met one in the new table, which is not to be taken for an earlier claim.
const mostAlive = `state = 0, place = 2 AND state = 3, expired IS NOT NULL, expired DESC, other DESC, place`

// The forms of statements about both tables. The looks return a record that has not expired where there is one.
const (
	oneOfBoth = `SELECT state, expired, clock, other, server FROM (
SELECT 1, own.* FROM ({own}) AS own
UNION ALL
SELECT 2, before.* FROM ({before}) AS before
) AS found (place, state, expired, clock, other, server) ORDER BY ` + mostAlive + ` LIMIT 1`

	manyOfBoth = `SELECT DISTINCT ON (id) id, state, expired, clock, other, server FROM (
SELECT 1, own.* FROM ({own}) AS own
UNION ALL
SELECT 2, before.* FROM ({before}) AS before
) AS found (place, id, state, expired, clock, other, server) ORDER BY id, ` + mostAlive

	firstOfBoth = `SELECT processed FROM (
SELECT 1, own.* FROM ({own}) AS own
UNION ALL
SELECT 2, before.* FROM ({before}) AS before
) AS found (place, processed) ORDER BY place LIMIT 1`

	deletedOfBoth = `WITH own AS (
  {own}
),
before AS (
  {before}
)
SELECT 1 FROM own UNION SELECT 1 FROM before`

	allOfBoth = `WITH before AS (
  {before}
)
{own}`
)
