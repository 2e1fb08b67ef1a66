package cli

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/testdb"
)

// withClock returns a call for whose sessions one of the server's clock functions returns the given SQL expression.
func withClock(t *testing.T, db *testdb.DB, function, expression string) call {
	t.Helper()
	execute(t, db, `CREATE OR REPLACE FUNCTION public.`+function+`() RETURNS timestamptz LANGUAGE sql RETURN `+expression)
	return with(db.DSN(), "search_path", "public,pg_catalog")
}

// A machine whose clock is wrong gives its messages wrong times.
func TestDoctorOfTheClock(t *testing.T) {
	t.Parallel()
	db, _ := migrated(t, nil)
	for ahead, want := range map[string][]string{
		"0": {}, "1 minute": {"advice clock"}, "-1 hour": {"advice clock"}, "1 hour": {"broken clock"},
	} {
		t.Run(ahead, func(t *testing.T) {
			withClock(t, db, "clock_timestamp", `pg_catalog.clock_timestamp() - interval '`+ahead+`'`).requireFindings(t, want)
		})
	}
}
