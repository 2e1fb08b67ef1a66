package testdb

import (
	"context"
	"strings"
	"testing"

	"github.com/txidem/txidem-go/integration/harness/pgserver"
)

// StartLocal starts a server for one test, which may restart or kill it. It skips the test if there are no server binaries.
func StartLocal(t testing.TB, settings map[string]string) *pgserver.Local {
	t.Helper()
	server, err := pgserver.StartLocal(t.Context(), pgserver.Options{Settings: settings})
	if err != nil && strings.Contains(err.Error(), "no folder with initdb and postgres") {
		t.Skipf("needs PostgreSQL server binaries: install them (Debian: apt-get install postgresql) or set TXIDEM_PGBIN\n%v", err)
	}
	if err != nil {
		t.Fatalf("testdb: %v", err)
	}
	t.Cleanup(func() {
		if err := server.Stop(context.WithoutCancel(t.Context())); err != nil {
			t.Errorf("testdb: stop the server: %v", err)
		}
	})
	return server
}
