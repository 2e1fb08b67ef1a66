package river

import (
	"testing"

	"github.com/riverqueue/river"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
)

func TestJobCompletesAfterRoleChange(t *testing.T) {
	t.Parallel()
	s := open(t, testdb.New(t), &ledger{statement: `SET LOCAL ROLE pg_read_all_data`})
	s.insert(Charge{ID: "a"})
	require.Equal(t, 1, s.next(river.EventKindJobCompleted).Attempt)
	s.requireCharges(1)
}
