// Package records tests what a record holds besides its key (leases, results, fingerprints), and replays.
package records

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }
