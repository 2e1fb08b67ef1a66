// Package schema tests migrations, partition maintenance and Guard.Check.
package schema

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }
