package cli

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func TestDeadChangesNeedAFilter(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	for _, command := range []string{"dead discard ", "dead retry "} {
		for _, notAFilter := range []string{
			"", "--all=false", "--consumer ledger", "--source charges", "--limit 10", "--after 0", "--error #", "--before 1s", "--since 100y",
			"--since 1970-01-01T00:00:00Z", "--before " + time.Now().Format(time.RFC3339), "--before 2999-01-01T00:00:00Z",
		} {
			d.fails(t, 2, strings.Fields(command+notAFilter), "--all")
		}
		d.fails(t, 2, append(strings.Fields(command), "--error", " "), "--all")
		d.withEnv("TXIDEM_CONSUMER=ledger").rejects(t, 2, command, "--all", `consumer "ledger"`)
	}
	assert.Len(t, d.where(t, "retry_at IS NULL"), 4)
}

const onlyOthers = "no dead letters match, but there are others: check the filters\n"

func TestDeadPointsOutMistypedSelections(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	assert.Equal(t, onlyOthers, d.ok(t, "dead", "stats", "--source", "charge"))
	assert.Equal(t, "2 letters discarded\n1 of the 3 letter numbers did not match\n", d.ok(t, "dead", "discard", "1", "2", "2", "99"))
}

func TestDeadDiscard(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	assert.Equal(t, "1 letter discarded\n", d.ok(t, "dead", "discard", "--before", "30d"))
	assert.Equal(t, "0 letters discarded\n"+onlyOthers, d.ok(t, "dead", "discard", "--before", "30d"))
	assert.Equal(t, "2 letters would be discarded\n", d.ok(t, "dead", "discard", "--all", "--limit", "2", "--dry-run"))
	assert.JSONEq(t, `{"dry_run": false, "letters": 1}`, d.ok(t, "dead", "discard", "--all", "--limit", "1", "--json"))
	assert.Equal(t, []int64{3, 4}, d.where(t, "true"))
	assert.Equal(t, "1 letter of consumer \"ledger\" discarded\n", d.withEnv("TXIDEM_CONSUMER=ledger").ok(t, "dead", "discard", "--all"))
	assert.Equal(t, []int64{4}, d.where(t, "true"))
}

func TestDeadRetryMarks(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	cli := d.withEnv("TXIDEM_PARTITION_BY=week")
	r := cli.run(t, "dead", "retry", "--consumer", "ledger", "--all")
	assert.Zero(t, r.code)
	assert.Equal(t, "3 letters of consumer \"ledger\" marked for retry\n", r.out)
	assert.Equal(t, []int64{1, 2, 3}, d.where(t, "retry_at IS NOT NULL"))
	assert.Contains(t, cli.bash(t, r.errOut[strings.Index(r.errOut, "txidem dead"):]), "3 marked for retry")
	assert.JSONEq(t, `{"dry_run": false, "letters": 4}`, d.ok(t, "dead", "retry", "--all", "--json"))
}

// The failed letter no longer matches --error, and a letter that arrives meanwhile does.
func TestDeadRetryWaitsForItsOwnLetters(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	store := d.store(t, "ledger")
	d.consume(t, func(ctx context.Context, l deadletter.Letter) error {
		if l.ID == 2 && l.Attempts == 0 {
			return errors.New("another error")
		}
		return store.Put(ctx, deadletter.Letter{Source: "charges", Ref: "new", Error: "frozen"})
	})
	r := d.run(t, "dead", "retry", "--error", "frozen", "--wait", "1min", "--json")
	assert.Equal(t, 1, r.code, r.errOut)
	assert.JSONEq(t, `{"dry_run": false, "letters": 2, "wait": {"resolved": 1, "failed_again": 1, "still_marked": 0}}`, r.out)
	assert.Equal(t, "1 letter marked for retry\n1 resolved, 0 failed again, 0 still marked\n", d.ok(t, "dead", "retry", "2", "--wait", "1min"))
	assert.Equal(t, "0 letters marked for retry\n"+onlyOthers, d.ok(t, "dead", "retry", "2", "--wait", "1min"))
}

func TestDeadRetryWithoutAConsumer(t *testing.T) {
	t.Parallel()
	d := newLetterDB(t)
	fillLetters(t, d.pool, 1200)
	r := d.run(t, "dead", "retry", "--all", "--limit", "1100", "--wait", "100ms")
	assert.Equal(t, 6, r.code)
	assert.Equal(t, "1,100 letters marked for retry\n0 resolved, 0 failed again, 1,100 still marked\n", r.out)
	assert.Contains(t, r.errOut, "consumer is running")
	assert.Len(t, d.where(t, "retry_at IS NOT NULL"), 1100)

	r = d.interrupt(t, `SELECT count(retry_at) = 1101 FROM txidem_dead_letters`, "dead", "retry", "1200", "--wait", "1h")
	assert.Equal(t, 130, r.code)
	assert.Equal(t, "1 letter marked for retry\n", r.out)
}

func TestDeadRetryWaitsThroughAnOutage(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	path, err := binary()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), path, "dead", "retry", "--all", "--wait", "1min")
	cmd.Env = d.env
	stderr, err := cmd.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	await.Until(t, "a query of the wait", func() bool { // a lock holds the command's current query still
		lock, err := d.pool.Begin(t.Context())
		require.NoError(t, err)
		defer func() { require.NoError(t, lock.Rollback(t.Context())) }()
		_, err = lock.Exec(t.Context(), `LOCK TABLE txidem_dead_letters`)
		require.NoError(t, err)
		await.Until(t, "a query", func() bool { return d.db.Holds(t, `SELECT EXISTS (`+waiting+`)`) })
		return d.db.Holds(t, `SELECT EXISTS (`+waiting+` AND query LIKE 'SELECT consumer, source%')`)
	})

	w := &fixture.World{T: t, DB: d.db}
	w.AllowConnections(false)
	alter(t, d.pool, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'txidem'`)
	line, err := bufio.NewReader(stderr).ReadString('\n')
	w.AllowConnections(true)
	require.NoError(t, err)
	assert.Contains(t, line, "still waiting")
	alter(t, d.pool, `DELETE FROM txidem_dead_letters`)
	require.NoError(t, cmd.Wait())
}

func TestDeadRetryWarnsOfAStall(t *testing.T) {
	need.FullRun(t) // it waits for the warning
	t.Parallel()
	fourLetters(t).fails(t, 6, strings.Fields("dead retry --all --wait 12s"), "warning", "is a consumer running")
}

func TestDeadReportsPartialCounts(t *testing.T) {
	t.Parallel()
	d := newLetterDB(t)
	fillLetters(t, d.pool, 2500)
	d.lock(t, `SELECT FROM txidem_dead_letters WHERE id = 2400 FOR UPDATE`)
	r := d.interrupt(t, `SELECT EXISTS (`+waiting+`)`, "dead", "retry", "--all")
	assert.Equal(t, 130, r.code, r.errOut)
	assert.Equal(t, "2,000 letters marked for retry\n", r.out)
	assert.Contains(t, r.errOut, "run it again")

	alter(t, d.pool, `CREATE TABLE audit (letter bigint REFERENCES txidem_dead_letters)`, `INSERT INTO audit VALUES (1500)`)
	assert.EqualValues(t, 1000, d.object(t, 3, "dead", "discard", "--all")["letters"])
	assert.Len(t, d.where(t, "true"), 1500)
}

// interrupt runs a command, and sends it SIGINT once a query returns true.
func (d *letterDB) interrupt(t *testing.T, query string, args ...string) result {
	t.Helper()
	path, err := binary()
	require.NoError(t, err)
	var out, errOut bytes.Buffer
	cmd := exec.CommandContext(t.Context(), path, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = d.env, &out, &errOut
	require.NoError(t, cmd.Start())
	await.Until(t, query, func() bool { return d.db.Holds(t, query) })
	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	_ = cmd.Wait()
	return result{code: cmd.ProcessState.ExitCode(), out: out.String(), errOut: errOut.String()}
}
