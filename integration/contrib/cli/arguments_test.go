package cli

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// fails asserts the exit code of a command and parts of its error.
func (c call) fails(t *testing.T, code int, args []string, says ...string) {
	t.Helper()
	r := c.run(t, args...)
	assert.Equal(t, code, r.code, "%q: %s%s", args, r.out, r.errOut)
	for _, text := range says {
		assert.Contains(t, r.errOut, text, "%q", args)
	}
}

// rejects is fails for both the dry run and the real run.
func (c call) rejects(t *testing.T, code int, line string, says ...string) {
	t.Helper()
	c.fails(t, code, strings.Fields(line+" --dry-run"), says...)
	c.fails(t, code, strings.Fields(line), says...)
}

type sweptConsumer struct {
	Removed int
	Cutoff  time.Time
}

// swept runs a command that removes the records of one consumer.
func (c call) swept(t *testing.T, args ...string) sweptConsumer {
	t.Helper()
	var answer struct{ Consumers []sweptConsumer }
	require.NoError(t, json.Unmarshal([]byte(c.ok(t, append(args, "--json")...)), &answer))
	require.Len(t, answer.Consumers, 1)
	return answer.Consumers[0]
}

func TestMinutesMeantAsMonths(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.processed(t, 400*day, "old")
	cli := on(l.db)
	cli.rejects(t, 2, "sweep --retention ledger=12m", "12mo", "12min")
	cli.rejects(t, 2, "sweep --retention ledger=1y6m", "1y6mo", "1y6min")

	const parts = " --table parts --partition-by month"
	cli.ok(t, strings.Fields("migrate up"+parts)...)
	cli.ok(t, strings.Fields("maintain --retention ledger=100d"+parts)...)
	alter(t, l.pool, `INSERT INTO parts SELECT 'old', 'ledger', t, t FROM (SELECT now() - interval '90 days') AS ago (t)`)
	cli.rejects(t, 2, "maintain --retention ledger=12m"+parts, "12mo", "12min")
	cli.rejects(t, 2, "import --table parts --former txidem_messages --id-time ulid --consumer ledger --retention ledger=12m", "12mo")
	require.True(t, l.db.Holds(t, `SELECT EXISTS (TABLE parts)`))

	assert.Equal(t, 1, cli.swept(t, "sweep", "--retention", "ledger=12min").Removed)
	l.processed(t, time.Hour, "recent")
	assert.Equal(t, 1, cli.swept(t, "sweep", "--retention", "ledger=12m").Removed, "m still means minutes")
}

func TestDurationsAndCutoff(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.process(t, "id")
	cli := on(l.db)
	for text, length := range map[string]time.Duration{"1y": 365 * day, "6mo": 186 * day, "90min": 90 * time.Minute} {
		cutoff := cli.swept(t, "sweep", "--retention", "ledger="+text).Cutoff
		assert.WithinDuration(t, time.Now().Add(-length-5*time.Minute), cutoff, time.Minute, text)
	}
	cli.ok(t, "seen", "--consumer", "ledger", "--wait", "1min", "id")
	cli.ok(t, "migrate", "up", "--lock-timeout", "1min")
	cli.ok(t, "doctor", "--redelivery", "1mo", "--handler-time", "2min")
}

func TestDryRunValidatesLikeTheRealRun(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.processed(t, 40*day, "old")
	cli := on(l.db)
	cli.rejects(t, 2, "sweep --retention ledger=90d,ledger=1d", "90d and 1d")
	cli.rejects(t, 2, "sweep --retention ledger=0 --retention ledger=1d", "0 and 1d")
	cli.rejects(t, 2, "sweep --retention ledger=1d,mail=1s", "Retention")
	cli.rejects(t, 2, "forget --consumer email --consumer ledger old", "conflicts")
	cli.rejects(t, 3, "forget --consumer ledger --former x --processed-from 2020-01-01T00:00:00Z --processed-to 2120-01-01T00:00:00Z")
	require.Equal(t, []string{"old"}, l.records(t))

	forget := []string{"forget", "--consumer", "ledger", "--retention", "ledger=1d", "old"}
	assert.Equal(t, "old: has a record\n", cli.ok(t, append(forget, "--dry-run")...), "an expired record is removed too")
	assert.Equal(t, "old: forgotten\n", cli.ok(t, forget...))

	cli.downTo(t, 1)
	cli.rejects(t, 2, "migrate down", "--drop-records")
}

// downTo takes back the migrations after a version.
func (c call) downTo(t *testing.T, version float64, flags ...string) {
	t.Helper()
	for at := version + 1; at > version; {
		at = c.object(t, 0, append([]string{"migrate", "down"}, flags...)...)["to"].(float64)
	}
}

// With the clock frozen and a record for each second around the cutoff, any second definition of expiry shows.
func TestDryRunCountsWhatSweepRemoves(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	now := `timestamptz '` + time.Now().Format(time.RFC3339) + `'`
	cli := withClock(t, l.db, "now", now)
	alter(t, l.pool, `INSERT INTO txidem_messages SELECT n, 'ledger', `+now+` - make_interval(hours => 1, secs => n)
		FROM generate_series(1, 600) AS n`)
	would := cli.swept(t, "sweep", "--retention", "ledger=1h", "--dry-run")
	require.Equal(t, would, cli.swept(t, "sweep", "--retention", "ledger=1h"))
	assert.True(t, l.db.Holds(t, `SELECT min(processed_at) = $1 FROM txidem_messages`, would.Cutoff))
}

func TestMisspeltConsumer(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	alter(t, l.pool, `INSERT INTO txidem_messages VALUES ('id', 'ledger', now()), ('id', 'email', now())`)
	cli := on(l.db)
	cli.rejects(t, 0, "sweep --retention ledger=30d,emial=30d", "warning", "no records for emial", `"email"`)
	cli.fails(t, 0, strings.Fields("seen --consumer email --retention emial=30d id"), "warning")
	cli.ok(t, "migrate", "up", "--table", "parts", "--partition-by", "month")
	cli.rejects(t, 0, "import --table parts --former txidem_messages --id-time ulid --consumer emial --retention emial=1d",
		"warning", "emial")
	cli.rejects(t, 5, "sweep --retention emial=30d,ledger=0", `"email"`)
	assert.NotContains(t, cli.run(t, "sweep", "--retention", "email=300d,ledger=0,idle=30d").errOut, "ledger")
}

func TestTimesFromPsql(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	alter(t, l.pool, `INSERT INTO txidem_messages VALUES
		('before', 'ledger', '2026-12-20 00:00:00.122+00'), ('in', 'ledger', '2026-12-20 00:00:00.123+00')`)
	forget := []string{"forget", "--consumer", "ledger", "--processed-from", "2026-12-20 00:00:00.123+00", "--processed-to"}
	on(l.db).ok(t, append(forget, "2026-12-20 05:30:01+05:30")...)
	assert.Equal(t, []string{"before"}, l.records(t))
	on(l.db).fails(t, 2, append(forget, "2026-12-21 00:00:00"), "time zone")
}
