package cli

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/need"
)

func TestDeadOnATerminal(t *testing.T) {
	t.Parallel()
	d := newLetterDB(t)
	fillLetters(t, d.pool, 2500)
	path, err := binary()
	require.NoError(t, err)
	onTerminal := func(args string) string {
		cmd := exec.CommandContext(t.Context(), need.Program(t, "script", "bsdutils"), "-qc", `"$CLI" `+args, "/dev/null")
		cmd.Env = d.withEnv("CLI=" + path).env
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	body := onTerminal("dead show 1 --body")
	assert.Contains(t, body, "redirect it")
	assert.NotContains(t, body, "xxx")
	assert.Regexp(t, `(?s)marking +40%.*2,500 letters marked`, onTerminal("dead retry --all"))
	assert.Regexp(t, `(?s)discarding +40%.*2,500 letters discarded`, onTerminal("dead discard --all"))
}
