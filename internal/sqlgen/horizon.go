package sqlgen

import (
	"time"

	"github.com/txidem/txidem-go/internal/layout"
)

// Horizons is a set of horizon tables.
type Horizons int

// The horizon tables of Table.Name and Table.Former.
const (
	OwnHorizon Horizons = 1 << iota
	FormerHorizon
)

// SweptText appears in the error of a claim that lost a race with a sweep.
const SweptText = "txidem: the record was swept during the claim"

// AllConsumers is the consumer of the horizon row that applies to the whole record table.
const AllConsumers = ""

// MinHorizonAge is how far a horizon stays behind the clock, so that claims of recent messages need not read it.
const MinHorizonAge = time.Minute

// Horizon holds the statements for the horizon table of a record table. A horizon is the creation time of the newest message
// whose record may have been removed. The table is optional: it may be missing, or closed to the role.
type Horizon struct {
	// Readable returns whether the role can read the table.
	Readable string

	// Read returns the horizon in microseconds since 1970, or NULL. Parameter: consumer.
	Read string

	// Lock waits for other writers and returns whether the role can run Advance. Parameter: lock_timeout.
	Lock string

	// Advance moves a horizon forward. Run it after Lock, and commit it no later than the removal. Parameters: consumer, time.
	Advance string
}

// NewHorizon renders the statements for a record table.
func NewHorizon(schema, table string) Horizon {
	t := Table{Schema: schema, Name: table, Layout: layout.Plain} // the horizon table is the same for every layout
	return Horizon{
		Readable: t.render("horizon readable", options{}),
		Read:     t.render("read horizon", options{}),
		Lock:     t.render("lock horizon", options{}),
		Advance:  t.render("advance horizon", options{}),
	}
}

// ReadableHorizons renders a query for the Horizons that the role can read, other than t.Horizons.
func (t Table) ReadableHorizons() string {
	return t.render("readable horizons", options{horizons: true})
}
