// Package core tests single deliveries: claims, transaction control, retries, drivers and cost.
package core

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }
