package rabbitserver

import (
	"os"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// Shared is one node for all tests of a package, started on first use. The zero value is ready, and safe for concurrent use.
type Shared struct {
	once   sync.Once
	folder string
	node   *Node
	err    error
}

// Server returns the shared server. The test must not kill it or change settings that affect other tests.
func (s *Shared) Server(tb testing.TB) *Server {
	tb.Helper()
	programs := selected(tb)
	s.once.Do(func() {
		if s.folder, s.err = os.MkdirTemp("", "txidem-rabbitmq-"); s.err == nil {
			s.node, s.err = programs.launch(tb.Context(), s.folder, Options{})
		}
	})
	require.NoError(tb, s.err)
	return &Server{Node: s.node, tb: tb}
}

// Stop kills the node, if it was started, and removes its files. Call it after the last test.
func (s *Shared) Stop() {
	if s.node != nil {
		s.node.Stop()
	}
	_ = os.RemoveAll(s.folder) // a leftover temporary folder is harmless
}
