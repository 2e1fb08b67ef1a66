package cli

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

const day = 24 * time.Hour

func TestSeen(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.process(t, "new")
	l.processed(t, 40*day, "old")
	cli := on(l.db)

	v := cli.object(t, 0, "seen", "--consumer", "ledger", "new")
	assert.Equal(t, "seen", v["verdict"])
	assert.Contains(t, v["record"], "processed_at")
	assert.Equal(t, "not seen", cli.object(t, 1, "seen", "--consumer", "ledger", "other")["verdict"])
	assert.Equal(t, "seen", cli.object(t, 0, "seen", "--consumer", "ledger", "old")["verdict"])
	expired := cli.object(t, 1, "seen", "--consumer", "ledger", "--retention", "ledger=30d", "old")
	assert.Equal(t, "not seen", expired["verdict"])
	assert.Contains(t, expired["meaning"], "has a record, but it has expired")
}

func TestReplayCheck(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.process(t, "done")
	pid, release := l.hold(t, "at work")
	_, _, err := l.guard.Lease(t.Context(), "leased", time.Hour)
	require.NoError(t, err)
	before := l.records(t)
	cli := on(l.db)
	check := func(code int, args ...string) map[string]any {
		t.Helper()
		return cli.object(t, code, append([]string{"replay-check", "--consumer", "ledger", "--wait", "3s"}, args...)...)
	}

	assert.Equal(t, "would run", check(0, "other")["verdict"])
	assert.Equal(t, "duplicate", check(1, "done")["verdict"])
	assert.Equal(t, "in flight", check(1, "leased")["verdict"])
	expiring := []string{"other", "--retention", "ledger=30d", "--made"}
	assert.Equal(t, "too old", check(1, append(expiring, "2020-01-31T12:00:00Z")...)["verdict"])
	assert.Equal(t, "from the future", check(1, append(expiring, "2120-01-31T12:00:00Z")...)["verdict"])

	inFlight := check(1, "at work")
	assert.Equal(t, "in flight", inFlight["verdict"])
	holders := inFlight["held_by"].([]any)
	require.Len(t, holders, 1)
	assert.EqualValues(t, pid, holders[0].(map[string]any)["pid"])

	assert.Equal(t, before, l.records(t), "the check leaves nothing behind")
	release()
	assert.Equal(t, "duplicate", check(1, "at work")["verdict"])
	assert.True(t, l.process(t, "other"), "the check has not claimed the message for good")
}

func TestForget(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	for _, id := range []string{"a", "b", "c"} {
		l.process(t, id)
	}
	_, release := l.hold(t, "at work")
	cli := on(l.db)
	cli.stdin = "b\nunknown\n"
	args := []string{"forget", "--consumer", "ledger", "--wait", "300ms", "a", "-", "at work"}

	// A dry run only reads, so that it does not see what is at work.
	would := cli.object(t, 0, append(args, "--dry-run")...)
	assert.Equal(t, []any{"a", "b"}, would["forgotten"])
	assert.Equal(t, []string{"a", "b", "c"}, l.records(t))

	did := cli.object(t, 6, args...)
	assert.Equal(t, []any{"a", "b"}, did["forgotten"])
	assert.Equal(t, []any{"unknown"}, did["no_record"])
	assert.Equal(t, []any{"at work"}, did["in_flight"])
	release()
	assert.Equal(t, []string{"at work", "c"}, l.records(t))
	assert.True(t, l.process(t, "a"), "the next delivery runs")
}

// A wrong id among others is a wrong call, and those change nothing.
func TestForgetAWrongID(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.process(t, "a")
	cli := on(l.db)
	cli.stdin = "a\n\xff\n"
	for _, ids := range [][]string{{"-"}, {"a", strings.Repeat("x", 1025)}, {"a", ""}} {
		r := cli.run(t, append([]string{"forget", "--consumer", "ledger"}, ids...)...)
		assert.Equal(t, 2, r.code, r.errOut)
		assert.Equal(t, []string{"a"}, l.records(t))
	}
}

// A signal ends the command while it waits for ids.
func TestForgetIsInterrupted(t *testing.T) {
	t.Parallel()
	path, err := binary()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), path, "forget", "--consumer", "ledger", "-")
	ids, err := cmd.StdinPipe()
	require.NoError(t, err)
	defer ids.Close() //nolint:errcheck // the command has ended
	require.NoError(t, cmd.Start())
	_, err = ids.Write(bytes.Repeat([]byte("id\n"), 1<<20)) // more than a pipe holds: the command reads
	require.NoError(t, err)
	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	_ = cmd.Wait()
	assert.Equal(t, 130, cmd.ProcessState.ExitCode())
}

func TestForgetBetween(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.processed(t, 3*day, "before")
	l.processed(t, 2*day, "a", "b")
	l.processed(t, day, "after")
	at := func(ago time.Duration) string { return time.Now().Add(-ago).Format(time.RFC3339) }
	args := []string{
		"forget", "--consumer", "ledger", "--processed-from", at(60 * time.Hour), "--processed-to", at(36 * time.Hour),
	}
	assert.Equal(t, "ledger: 2 records would be removed\n", on(l.db).ok(t, append(args, "--dry-run")...))
	assert.Len(t, l.records(t), 4)
	assert.Equal(t, "ledger: 2 records removed\n", on(l.db).ok(t, args...))
	assert.Equal(t, []string{"after", "before"}, l.records(t))
}

// TestInPartitions: the time of the message is in the key, so that it has to be said.
func TestInPartitions(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	cli := on(db)
	cli.env = append(cli.env, "TXIDEM_RETENTION=ledger=30d", "TXIDEM_PARTITION_BY=day", "TXIDEM_CONSUMER=ledger")
	cli.ok(t, "migrate", "up")
	cli.ok(t, "maintain")
	l := &ledger{db: db, pool: db.Pool(t)}
	made := time.Now().Add(-time.Hour).Truncate(time.Second)
	var err error
	l.guard, err = txidem.New(l.pool, &txidem.Config{
		Consumer: "ledger", Retention: 30 * day, Layout: txidem.LayoutPartitioned,
		MessageTime: func(string) (time.Time, bool) { return made, true },
	})
	require.NoError(t, err)
	l.process(t, "id")

	r := cli.run(t, "seen", "id")
	assert.Equal(t, 2, r.code)
	assert.Contains(t, r.errOut, "--id-time or --made")
	for _, command := range []string{"seen", "replay-check", "forget"} {
		r = cli.run(t, command, "id", "--id-time", "uuidv7")
		assert.Equal(t, 2, r.code, r.errOut)
		assert.Contains(t, r.errOut, `"id" contains no time: pass it with --made`)
	}
	said := func(command string) []string { return []string{command, "id", "--made", made.Format(time.RFC3339)} }
	assert.Equal(t, "seen", cli.object(t, 0, said("seen")...)["verdict"])
	assert.Equal(t, "duplicate", cli.object(t, 1, said("replay-check")...)["verdict"])

	// With another time it is another message, and whoever meant this one is told so.
	other := []string{"id", "--made", made.Add(time.Second).Format(time.RFC3339)}
	has := made.UTC().Format(time.RFC3339)
	assert.Contains(t, cli.object(t, 1, append([]string{"seen"}, other...)...)["meaning"], has)
	assert.Contains(t, cli.object(t, 0, append([]string{"replay-check"}, other...)...)["meaning"], has)
	r = cli.run(t, append([]string{"forget"}, other...)...)
	assert.Equal(t, 5, r.code)
	assert.Contains(t, r.errOut, `the record of "id" has the message time `+has+` and was not deleted`)
	assert.Equal(t, "id: forgotten\n", cli.ok(t, said("forget")...))

	l.process(t, "id")
	assert.Equal(t, "ledger: 1 record removed\n", cli.ok(t, "forget", "--processed-from", made.Format(time.RFC3339),
		"--processed-to", "2120-01-31T12:00:00Z"), "the time of the message does not matter here")
}
