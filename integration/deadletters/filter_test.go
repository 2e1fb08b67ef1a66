package deadletters

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// mixedWorld has the letters m1 to m4, stored on the first four days of 2020, and one of another consumer.
func mixedWorld(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	refund, broken := letter(3), letter(4)
	refund.Source = "refunds"
	broken.Cause, broken.Error = txidem.CausePermanent, "100% of 'a_b' (SQLSTATE 23505)\nsecond line"
	w.put(letter(1), letter(2), refund, broken)
	require.NoError(t, w.newStore(deadletter.Config{Consumer: "email"}).Put(t.Context(), letter(1)))
	w.exec(`UPDATE txidem_dead_letters SET failed_at = '2019-12-31 00:00Z'::timestamptz + id * interval '24 hours'`)
	return w
}

func day(n int) time.Time { return time.Date(2020, 1, n, 0, 0, 0, 0, time.UTC) }

func TestEveryOperationSelectsTheSameLetters(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		filter deadletter.Filter
		want   []string
	}{
		"zero":           {all, []string{"m1", "m2", "m3", "m4"}},
		"ids":            {deadletter.Filter{IDs: []int64{2, 5}}, []string{"m2"}},
		"no ids":         {deadletter.Filter{IDs: []int64{}}, nil},
		"message ids":    {deadletter.Filter{MessageIDs: []string{"m1", "m4"}}, []string{"m1", "m4"}},
		"no message ids": {deadletter.Filter{MessageIDs: []string{}}, nil},
		"source":         {deadletter.Filter{Source: "refunds"}, []string{"m3"}},
		"cause":          {deadletter.Filter{Cause: txidem.CausePermanent}, []string{"m4"}},
		"error":          {deadletter.Filter{Error: "second line"}, []string{"m4"}},
		"no wildcards":   {deadletter.Filter{Error: "%"}, []string{"m4"}},
		"pattern":        {deadletter.Filter{Error: "account # is frozen", Source: source}, []string{"m1", "m2"}},
		"time":           {deadletter.Filter{Since: day(2), Before: day(4)}, []string{"m2", "m3"}},
		"page":           {deadletter.Filter{After: 1, Limit: 2}, []string{"m2", "m3"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := mixedWorld(t)
			assert.Equal(t, c.want, messageIDs(w.list(c.filter)))

			assert.EqualValues(t, len(c.want), w.retry(c.filter))
			assert.Equal(t, c.want, messageIDs(slices.DeleteFunc(w.list(all), func(l deadletter.Letter) bool { return !l.Marked })))

			n, err := w.store.Discard(t.Context(), c.filter)
			require.NoError(t, err)
			assert.EqualValues(t, len(c.want), n)
			assert.True(t, w.Holds(t, `SELECT count(*) = $1 AND count(retry_at) = 0 FROM txidem_dead_letters`, 5-len(c.want)))
		})
	}
}

func TestCountAndGroups(t *testing.T) {
	t.Parallel()
	w := mixedWorld(t)
	w.retry(deadletter.Filter{Source: "refunds"})
	w.exec(`UPDATE txidem_dead_letters SET retry_at = '2020-01-09 00:00Z' WHERE retry_at IS NOT NULL`)
	everyone := w.newStore(deadletter.Config{AllConsumers: true})
	inUTC := func(groups []deadletter.Group, err error) []deadletter.Group {
		require.NoError(t, err)
		for i, g := range groups {
			groups[i].Oldest, groups[i].DueSince = g.Oldest.UTC(), g.DueSince.UTC()
		}
		return groups
	}
	assert.Equal(t, []deadletter.Group{
		{Consumer: "email", Source: source, Letters: 1, Oldest: day(5)},
		{Consumer: "ledger", Source: source, Letters: 3, Oldest: day(1)},
		{Consumer: "ledger", Source: "refunds", Letters: 1, Oldest: day(3), Marked: 1, DueSince: day(9)},
	}, inUTC(everyone.Count(t.Context(), all)))
	assert.Equal(t, []deadletter.Group{
		{Consumer: "ledger", Source: source, Cause: txidem.CauseExhausted, Pattern: "account # is frozen", Letters: 2, Oldest: day(1)},
		{Consumer: "ledger", Source: source, Cause: txidem.CausePermanent, Pattern: "#% of 'a_b' (SQLSTATE 23505)", Letters: 1, Oldest: day(4)},
	}, inUTC(w.store.Groups(t.Context(), deadletter.Filter{Limit: 2})))
}

func TestChangesRunInBatchesAndSpareNewLetters(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	fill(t, w.pool, "ledger", 2500)
	assert.EqualValues(t, 1200, w.retry(deadletter.Filter{Limit: 1200}))

	var progress []int64
	n, err := w.store.Discard(t.Context(), deadletter.Filter{Progress: func(changed int64) {
		progress = append(progress, changed)
		w.put(letter(len(progress)))
	}})
	require.NoError(t, err)
	assert.EqualValues(t, 2500, n)
	assert.Equal(t, []int64{1000, 2000, 2500}, progress)
	assert.Equal(t, []string{"m1", "m2", "m3"}, messageIDs(w.list(all)))
}

func TestPagesEndAtTheLimitOrBySize(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	fill(t, w.pool, "ledger", deadletter.DefaultLimit+1)
	first := w.list(all)
	require.Len(t, first, deadletter.DefaultLimit)
	assert.Len(t, w.list(deadletter.Filter{After: first[len(first)-1].ID}), 1)

	w.exec(`UPDATE txidem_dead_letters SET size = 100 << 20`)
	assert.Len(t, w.list(all), 2)
	summaries := w.list(deadletter.Filter{OmitContent: true})
	require.Len(t, summaries, deadletter.DefaultLimit)
	assert.Equal(t, deadletter.Letter{Source: source, Ref: "1"}, content(summaries[0]))
}
