package demo

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestRecoveryVerdict(t *testing.T) {
	t.Parallel()
	before := snapshot{letters: 3}
	assert.NoError(t, Recovery{before: before}.Verdict())
	assert.ErrorContains(t, Recovery{}.Verdict(), "no dead letters")
	for says, after := range map[string]snapshot{
		"2 dead letters are left":   {letters: 2},
		"1 payments more than once": {audit: audit{twice: 1}},
		"1 payments have no charge": {audit: audit{lost: 1}},
		"does not balance":          {audit: audit{unbalanced: 1}},
		"-0.05":                     {audit: audit{overcents: -5}},
	} {
		assert.ErrorContains(t, Recovery{before: before, after: after}.Verdict(), says)
	}
}
