// Package rabbitserver runs a real RabbitMQ, as a process that a test can kill.
//
// Tests get RabbitMQ 4.2 from conda-forge. TXIDEM_RABBITMQ selects another conda-forge version, or "system" for the
// installed package.
package rabbitserver

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// Server is a Node whose errors fail a test.
type Server struct {
	*Node
	tb testing.TB
}

// Start starts a server with the default settings, until the test ends. It skips the test if RabbitMQ is unavailable.
func Start(tb testing.TB) *Server {
	tb.Helper()
	node, err := selected(tb).launch(tb.Context(), tb.TempDir(), Options{})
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
	cmd := exec.Command(s.programs.script("rabbitmqctl"), append([]string{"--quiet"}, args...)...)
	cmd.Env = s.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.tb.Fatalf("rabbitserver: rabbitmqctl %v: %v: %s", args, err, out)
	}
	return string(out)
}
