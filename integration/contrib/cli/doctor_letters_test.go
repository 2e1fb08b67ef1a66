package cli

import (
	"bufio"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestDoctorOfDeadLetters(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	found := d.requireFindings(t, []string{"advice dead_letters", "advice dead_letters"})
	assert.Contains(t, found[0].Text, `consumer "email" has 1 dead letter,`)
	assert.Contains(t, found[1].Text, `consumer "ledger" has 3 dead letters, and the oldest failed 40d0h ago`)
	assert.Contains(t, d.paste(t), `1 dead letter of consumer "email"`)
	pooled := with(throughPgBouncer(t, d.db.DSN()), "default_query_exec_mode", "exec")
	pooled.requireFindings(t, []string{"advice dead_letters", "advice dead_letters"})

	alter(t, d.pool, `UPDATE txidem_dead_letters SET retry_at = now() - interval '1 minute'`)
	d.requireSilence(t, "--accept", "dead_letters")
	alter(t, d.pool, `UPDATE txidem_dead_letters SET retry_at = now() - interval '6 minutes' WHERE source = 'refunds'`)
	found = d.requireFindings(t, []string{"advice dead_letters_due"}, "--accept", "dead_letters")
	assert.Contains(t, found[0].Text, `source "refunds" has been due for 6min`)
	assert.Contains(t, d.paste(t, "--accept", "dead_letters"), "invalid JSON")

	d.ok(t, "dead", "discard", "--all")
	d.requireSilence(t)
}

func TestDoctorOfTheDeadLetterTable(t *testing.T) {
	t.Parallel()
	d := newLetterDB(t)
	alter(t, d.pool, `ALTER TABLE txidem_dead_letters SET UNLOGGED`)
	d.cure(t, d.pool, "broken dead_letters_unlogged")
	alter(t, d.pool, `GRANT SELECT ON txidem_dead_letters TO PUBLIC`)
	d.cure(t, d.pool, "advice dead_letters_exposed")

	app := newRole(t, d.db, d.pool)
	alter(t, d.pool, `GRANT ALL ON txidem_messages, txidem_messages_horizon TO `+app.role)
	app.cure(t, d.pool, "advice dead_letters_privileges")
	alter(t, d.pool, `REVOKE DELETE ON txidem_dead_letters FROM `+app.role)
	app.cure(t, d.pool, "advice dead_letters_privileges")
	alter(t, d.pool, `ALTER TABLE txidem_dead_letters ENABLE ROW LEVEL SECURITY`)
	app.cure(t, d.pool, "advice dead_letters_privileges")

	d.lock(t, `LOCK TABLE txidem_dead_letters`)
	found := with(d.db.DSN(), "lock_timeout", "100").requireFindings(t, []string{"advice dead_letters"})
	assert.Contains(t, found[0].Text, "timed out")
}

// A watch reports a consumer's letters once, however their number changes.
func TestDoctorWatchesDeadLetters(t *testing.T) {
	t.Parallel()
	d := fourLetters(t)
	alter(t, d.pool, `DELETE FROM txidem_dead_letters WHERE consumer = 'email'`)
	path, err := binary()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), path, "doctor", "--watch", "50ms")
	cmd.Env = d.env
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	lines := bufio.NewScanner(out)
	expect := func(patterns ...string) {
		for _, pattern := range patterns {
			require.True(t, lines.Scan(), "it has ended")
			require.Regexp(t, pattern, lines.Text())
		}
	}
	expect(`came: advice dead_letters: consumer "ledger" has 3`, `txidem dead stats --consumer ledger$`)
	alter(t, d.pool, `UPDATE txidem_dead_letters SET consumer = 'email' WHERE id = 1`)
	expect(`came: advice dead_letters: consumer "email" has 1`, `--consumer email$`)
	alter(t, d.pool, `DELETE FROM txidem_dead_letters`)
	expect(`went: dead_letters$`, `went: dead_letters$`)
	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	require.Error(t, cmd.Wait())
}
