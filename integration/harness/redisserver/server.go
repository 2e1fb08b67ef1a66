// Package redisserver runs a real redis-server as a process that a test can kill.
//
// TXIDEM_REDIS selects the server for tests: a conda-forge package such as valkey-server=9.1, or "system" for the redis-server
// on PATH. The default is Redis 8 from conda-forge, or the one on PATH where micromamba is missing.
package redisserver

import (
	"context"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/need"
)

// quiet drops the client's log, which has a line for each connection that a killed server refuses.
type quiet struct{}

func (quiet) Printf(context.Context, string, ...any) {}

func init() { redis.SetLogger(quiet{}) }

// Server is a Node that belongs to a test and is killed when the test ends.
type Server struct {
	*Node
	tb testing.TB
}

// Need skips the test if [Launch] would find no server.
func Need(tb testing.TB) {
	tb.Helper()
	need.Program(tb, program, "redis-server")
}

// Start starts a server whose acknowledged writes survive a kill. It skips the test if Redis is not installed.
func Start(tb testing.TB, args ...string) *Server {
	tb.Helper()
	return StartPlain(tb, append([]string{"--appendonly", "yes", "--appendfsync", "always"}, args...)...)
}

// StartPlain is Start with Redis's default persistence settings.
func StartPlain(tb testing.TB, args ...string) *Server {
	tb.Helper()
	node, err := launch(tb.Context(), selected(tb), tb.TempDir(), args)
	require.NoError(tb, err)
	tb.Cleanup(node.Kill)
	return &Server{Node: node, tb: tb}
}

// Restart starts a killed server again, with its data, and returns once it is ready.
func (s *Server) Restart() {
	s.tb.Helper()
	require.NoError(s.tb, s.start(s.tb.Context()))
}

// Client returns a new client. It is closed when the test ends.
func (s *Server) Client() *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: s.Addr(), MaxRetryBackoff: 20 * time.Millisecond})
	s.tb.Cleanup(func() { _ = client.Close() })
	return client
}
