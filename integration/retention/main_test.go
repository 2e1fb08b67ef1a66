// Package retention tests expiry, sweeps, the partitioned and BabelQueue layouts, and moves between tables.
package retention

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }
