package sqlgen

import "strings"

// Leases are the statements about a lease that somebody has: a record without a processed_at, made by a claim of a Table
// that is Held. Parameters of each: message id, consumer, and the token of the lease.
type Leases struct {
	// Token returns the token of the message's record if it is ahead of the clock, or 0. It has no token parameter.
	Token string

	// Grant gives the claimed record its token and its end, in the transaction of the claim. The token parameter is the one
	// to exceed, and one more parameter is the duration in seconds. It returns the token, the end in microseconds since 1970,
	// and the server's id under synchronous replication.
	Grant string

	// Extend moves the end. One more parameter, its last: the duration in seconds from now on. It returns what Grant does,
	// or no row when the lease has ended.
	Extend string

	// Confirm makes it the record of a processed message. It returns the server's id, also when it is that already, and no
	// row when the lease has ended.
	Confirm string

	// Revive and Complete are Extend and Confirm for a lease that may have expired, as long as nobody has taken it over.
	Revive, Complete string

	// Release removes it. It returns a row when it did, and none when the lease has ended or its token is ahead of the clock.
	Release string

	// Expire is Release for the latter case. It keeps the record, so that the next token can exceed this one.
	Expire string
}

// NewLeases renders the statements for a table.
func NewLeases(t Table) Leases {
	render := func(text string) string {
		return t.render(strings.ReplaceAll(text, "{clock}", micros("{now}")), 3, false)
	}
	return Leases{
		Token:    render(`SELECT coalesce(max(lease_token), 0) FROM {table}` + ofMessage + " AND lease_token >= {clock}"),
		Grant:    render(grant + returningTerm),
		Extend:   render(extend + " AND " + unexpired + returningTerm),
		Revive:   render(extend + returningTerm),
		Confirm:  render(confirm + " AND (processed_at IS NOT NULL OR " + unexpired + ")" + returningServer),
		Complete: render(confirm + returningServer),
		Release:  render(`DELETE FROM {table}` + whileHeld + " AND lease_token < {clock} RETURNING 0"),
		Expire:   render(`UPDATE {table} SET lease_until = {now}` + whileHeld + " RETURNING 0"),
	}
}

const (
	ofMessage = "\nWHERE message_id = $1::text AND consumer = $2::text{and time}"
	ofOwner   = ofMessage + " AND lease_token = {last}::bigint"
	whileHeld = ofOwner + " AND processed_at IS NULL AND " + unexpired

	// unexpired also keeps a statement from waiting for the row of an expired lease, which a new owner may lock for long.
	unexpired = "lease_until > {now}"

	returningTerm   = "\nRETURNING lease_token, {lease end}, {server returned}"
	returningServer = "\nRETURNING {server returned}"
)

// A token is the server's clock in microseconds, read once the claim holds the key. Unlike a WAL position or a sequence, the
// clock survives every kind of restore and upgrade, and needs no row. It is above the WAL positions that earlier releases
// issued, and below 2^53 until the year 2255, so it is exact in JSON and Lua.
const grant = `UPDATE {table} SET lease_token = greatest({clock}, {last}::bigint + 1),
  lease_until = {now} + make_interval(secs => {behind last}::float8)` + ofMessage + " AND processed_at IS NULL"

const (
	extend = `UPDATE {table} SET lease_until = greatest(lease_until, {now} + make_interval(secs => {behind last}::float8))` +
		ofOwner + " AND processed_at IS NULL"

	confirm = `UPDATE {table} SET processed_at = least(processed_at, {now}), lease_until = NULL` + ofOwner
)
