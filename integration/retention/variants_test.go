package retention

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/fixture"
)

func TestVariants(t *testing.T) {
	fixture.RunVariants(t, fixture.Suite{
		PlainLayout: fixture.Tests{"Sweep": TestSweepPassesOverWhatIsHeld},
	})
}
