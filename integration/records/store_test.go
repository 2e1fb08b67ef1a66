package records

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidemtest"
)

// The stores of this module keep the contract that users' own are held to.
func TestStores(t *testing.T) {
	t.Parallel()
	t.Run("Guard", func(t *testing.T) {
		t.Parallel()
		txidemtest.TestStore(t, func(t *testing.T) txidem.Store { return fixture.New(t).Guard })
	})
	t.Run("MemoryStore", func(t *testing.T) {
		t.Parallel()
		txidemtest.TestStore(t, func(t *testing.T) txidem.Store {
			s, err := txidem.NewMemoryStore(nil)
			require.NoError(t, err)
			return s
		})
	})
}
