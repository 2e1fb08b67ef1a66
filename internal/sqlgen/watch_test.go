package sqlgen

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/internal/layout"
)

func TestWhatTheWireShows(t *testing.T) {
	t.Parallel()
	for _, table := range []Table{
		{Layout: layout.Plain, Schema: DefaultSchema, Name: "mine"},
		{Schema: DefaultSchema, Name: "mine", Layout: layout.Partitioned},
		{Schema: DefaultSchema, Name: "mine", Layout: layout.BabelQueue},
	} {
		s := New(table)
		for _, text := range []string{s.Claim.One, s.Claim.Pipeline, s.Claim.Many, s.Claim.Joined} {
			require.True(t, IsClaim(text) && !IsLook(text), text)
		}
		for _, text := range []string{s.Look.One, s.Look.Many} {
			require.True(t, IsLook(text) && !IsClaim(text), text)
		}
	}
}
