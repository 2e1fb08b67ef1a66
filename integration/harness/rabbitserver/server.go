// Package rabbitserver runs a real RabbitMQ, as a process that a test can kill.
package rabbitserver

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/need"
)

// Server is a Node that belongs to a test and is killed when the test ends.
type Server struct {
	*Node
	tb testing.TB
}

// Need skips the test if RabbitMQ is not installed.
func Need(tb testing.TB) {
	tb.Helper()
	need.Program(tb, script("rabbitmq-server"), "rabbitmq-server")
}

// Start starts a server with the default settings. It skips the test if RabbitMQ is not installed.
func Start(tb testing.TB) *Server {
	tb.Helper()
	Need(tb)
	node, err := Launch(tb.Context(), tb.TempDir(), Options{})
	require.NoError(tb, err)
	tb.Cleanup(node.Stop)
	return &Server{Node: node, tb: tb}
}

// Restart starts a killed server again, with its data, and returns once it is ready.
func (s *Server) Restart() {
	s.tb.Helper()
	require.NoError(s.tb, s.start(s.tb.Context()))
}

// Control runs rabbitmqctl, and returns what it prints.
func (s *Server) Control(args ...string) string {
	s.tb.Helper()
	cmd := exec.Command(script("rabbitmqctl"), append([]string{"--quiet"}, args...)...)
	cmd.Env = s.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.tb.Fatalf("rabbitserver: rabbitmqctl %v: %v: %s", args, err, out)
	}
	return string(out)
}
