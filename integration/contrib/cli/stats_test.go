package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestStats(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.process(t, "new")
	l.processed(t, 3*day, "younger")
	l.processed(t, 40*day, "a", "b")
	_, _, err := l.guard.Lease(t.Context(), "leased", time.Hour)
	require.NoError(t, err)
	_, err = l.pool.Exec(t.Context(), `ANALYZE txidem_messages`)
	require.NoError(t, err)
	pid, release := l.hold(t, "at work")
	defer release()

	s := on(l.db).object(t, 0, "stats", "--retention", "ledger=30d")
	require.Len(t, s["consumers"], 1)
	ledger := s["consumers"].([]any)[0].(map[string]any)
	for column, want := range map[string]int{
		"records": 5, "last_ten_minutes": 1, "last_hour": 1, "last_day": 1, "last_week": 2, "last_month": 2,
		"held": 1, "expired": 2,
	} {
		assert.EqualValues(t, want, ledger[column], column)
	}
	oldest, err := time.Parse(time.RFC3339, ledger["oldest_expired"].(string))
	require.NoError(t, err)
	assert.WithinDuration(t, time.Now().Add(-40*day), oldest, time.Hour)
	require.Len(t, s["at_work"], 1)
	assert.EqualValues(t, pid, s["at_work"].([]any)[0].(map[string]any)["pid"])
	size := s["size"].(map[string]any)
	assert.Greater(t, size["total_bytes"], size["table_bytes"])
	assert.Greater(t, size["table_needs_bytes"], 5*40.0)

	text := on(l.db).ok(t, "stats", "--sample", "50")
	assert.Contains(t, text, "active transactions:")
}

// TestStatsOfBloat has the table emptied without a vacuum.
func TestStatsOfBloat(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	_, err := l.pool.Exec(t.Context(), `INSERT INTO txidem_messages (message_id, consumer, processed_at)
		SELECT gen_random_uuid(), 'ledger', now() FROM generate_series(1, 20000)`)
	require.NoError(t, err)
	_, err = l.pool.Exec(t.Context(), `ANALYZE txidem_messages`)
	require.NoError(t, err)
	inUse := func() float64 {
		size := on(l.db).object(t, 0, "stats")["size"].(map[string]any)
		return size["table_needs_bytes"].(float64) / size["table_bytes"].(float64)
	}
	assert.InDelta(t, 1, inUse(), 0.05)
	_, err = l.pool.Exec(t.Context(), `DELETE FROM txidem_messages WHERE message_id < '8'`)
	require.NoError(t, err)
	_, err = l.pool.Exec(t.Context(), `ANALYZE txidem_messages`)
	require.NoError(t, err)
	assert.InDelta(t, 0.5, inUse(), 0.05)
}

// What has expired is not known without the retention, which is another answer than none.
func TestStatsWithoutRetention(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.processed(t, 400*day, "old")
	for args, want := range map[string]any{"ledger=0": 0.0, "ledger=365d": 1.0, "email=30d": nil} {
		s := on(l.db).object(t, 0, "stats", "--retention", args)
		assert.Equal(t, want, s["consumers"].([]any)[0].(map[string]any)["expired"], args)
	}
	assert.Regexp(t, `ledger +1 .* 0 +- +-\n$`, on(l.db).ok(t, "stats"))
}
