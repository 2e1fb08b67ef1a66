package child

import (
	"context"
	"errors"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/need"
)

var errNotReady = errors.New("not ready")

func neverReady(context.Context) error { return errNotReady }

func TestServeReportsTheOutputOfAFailedServer(t *testing.T) {
	t.Parallel()
	cmd := exec.Command(need.Program(t, "sh", "dash"), "-c", "echo port in use >&2; exit 3")
	_, err := Serve(t.Context(), cmd, neverReady)
	require.ErrorContains(t, err, "exit status 3\nport in use")
}

func TestServeKillsTheServerWhenCanceled(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	cmd := exec.Command(need.Program(t, "cat", "coreutils"))
	_, err := Serve(ctx, cmd, neverReady)
	require.ErrorIs(t, err, context.Canceled)
	require.ErrorIs(t, err, errNotReady)
	require.NotNil(t, cmd.ProcessState, "the process has exited")
}
