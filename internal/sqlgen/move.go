package sqlgen

// Move holds the statements that copy records from the former table. The last parameter of each is the consumer.
type Move struct {
	// Lock returns the ids of the live records in a range of blocks, and keeps them from being forgotten until the
	// transaction ends. Parameters: the bounds of the range as tids.
	Lock string

	// Copy copies records unless they are held. Parameters: arrays of message ids and message times. It returns the number of
	// records that it inserted or updated, and the nanoseconds that it took.
	Copy string

	// Missing returns the live records that the new table lacks or has in an older state: block, id, and whether it is held.
	Missing string

	// Skipped returns the horizon of the expired records, which are not copied, in microseconds since 1970, or NULL.
	Skipped string
}

// MoveOptions are what the statements of a move depend on, besides the Table.
type MoveOptions struct {
	Extended bool // the former table has the columns for leases, fingerprints and results
	Update   bool // the role may update the new table; see MayUpdate
}

// MayUpdate returns whether the role may update a table. Parameter: its qualified name.
const MayUpdate = `SELECT has_table_privilege($1::text, 'UPDATE')`

// NewMove renders the statements for a table with a former one.
func NewMove(t Table, o MoveOptions) Move {
	return Move{
		Lock:    t.render("lock former records", options{consumer: "$3"}),
		Copy:    t.render("copy records", options{consumer: "$3", MoveOptions: o}),
		Missing: t.render("missing records", options{consumer: "$1", MoveOptions: o}),
		Skipped: t.render("skipped records", options{consumer: "$1"}),
	}
}
