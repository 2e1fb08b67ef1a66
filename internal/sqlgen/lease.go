package sqlgen

// Leases holds the statements on a lease: a record without a processed_at, inserted by a claim with Table.Held. Parameters of
// each: message id, consumer, and the lease's token.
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
	return Leases{
		Token:    t.render("lease token", options{}),
		Grant:    t.render("grant lease", options{}),
		Extend:   t.render("extend lease", options{}),
		Revive:   t.render("extend lease", options{EvenIfExpired: true}),
		Confirm:  t.render("confirm lease", options{}),
		Complete: t.render("confirm lease", options{EvenIfExpired: true}),
		Release:  t.render("release lease", options{}),
		Expire:   t.render("expire lease", options{}),
	}
}
