// Package batch tests batches and pipelines.
package batch

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }
