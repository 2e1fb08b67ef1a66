package cli

import (
	"bufio"
	"bytes"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// With --watch it says what comes and what goes, until it is interrupted.
func TestDoctorWatches(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, nil)
	path, err := binary()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), path, "doctor", "--watch", "50ms")
	cmd.Env = append(os.Environ(), on(db).env...)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	var errOut bytes.Buffer
	cmd.Stderr = &errOut
	require.NoError(t, cmd.Start())
	lines := bufio.NewScanner(out)
	next := func() string {
		require.True(t, lines.Scan(), "it has ended")
		return lines.Text()
	}

	alter(t, pool, `CREATE UNIQUE INDEX mine ON txidem_messages (message_id)`)
	require.Regexp(t, `^\S+ \S+ came: broken index: table .*"mine"`, next())
	require.Equal(t, "    DROP INDEX public.mine;", next())
	alter(t, pool, `ALTER INDEX mine RENAME TO other`)
	require.Regexp(t, `went: index$`, next())
	require.Regexp(t, `came: broken index: table .*"other"`, next())
	require.Equal(t, "    DROP INDEX public.other;", next())
	alter(t, pool, `ALTER TABLE txidem_messages RENAME TO elsewhere`)
	require.Regexp(t, `came: broken look: table "txidem_messages" does not exist`, next()) // and the index did not go: nobody could look
	alter(t, pool, `DROP INDEX other`, `ALTER TABLE elsewhere RENAME TO txidem_messages`)
	require.Regexp(t, `went: index$`, next())
	require.Regexp(t, `went: look$`, next())

	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	require.False(t, lines.Scan())
	require.Error(t, cmd.Wait())
	require.Equal(t, 130, cmd.ProcessState.ExitCode())
	require.Empty(t, errOut.String())
}
