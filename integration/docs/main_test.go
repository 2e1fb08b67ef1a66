// Package docs tests the code and links in the documentation.
package docs

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }
