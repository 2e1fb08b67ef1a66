package sqlgen

import "strings"

// NotClaimedText appears in the error of Claims.Pipeline when it inserted no record.
const NotClaimedText = "txidem: not claimed, a duplicate most likely"

// Claims holds the forms of a claim. Each waits at most $3, a lock_timeout, for a concurrent delivery.
type Claims struct {
	// One claims a message and marks the transaction (see AssertMark). Parameters: message id, consumer, lock_timeout,
	// idle_in_transaction_session_timeout. It returns a row if it inserted the record. Otherwise lock_timeout stays at $3, and
	// the transaction must be rolled back.
	One string

	// Pipeline is One for a transaction whose other statements are already sent. If it inserts no record, it fails with
	// NotClaimedText, so that the server skips them.
	Pipeline string

	// Many is One for several messages. $1 is an array of distinct ids in ascending byte order, and the parameters after the
	// fourth are arrays too. It returns one row: the claimed ids or NULL, and lock_timeout, which it always restores.
	Many string

	// Joined is One for the caller's transaction. It sets no mark and takes no idle timeout. It returns one row: the number of
	// inserted records, and lock_timeout, which it always restores.
	Joined string
}

func (t Table) claims(timed bool) Claims {
	render := func(name string, o options) string {
		o.Timed, o.horizons = timed, timed
		return t.render(name, o)
	}
	return Claims{
		One:      render("claim one", options{fixed: 4, Marks: true}),
		Pipeline: render("claim one", options{fixed: 4, Marks: true, Pipeline: true}),
		Many:     render("claim many", options{fixed: 4, Marks: true, many: true}),
		Joined:   render("claim one", options{fixed: 3}),
	}
}

// IsClaim reports whether text contains a claim or Statements.Clear. It is for code that inspects the wire.
func IsClaim(text string) bool {
	return strings.Contains(text, "WITH bounded AS MATERIALIZED (\n  SELECT current_setting('lock_timeout')")
}
