// Package redisserver runs a real redis-server as a process that a test can kill.
package redisserver

import (
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/child"
)

// quiet drops the client's log, which has a line for each connection that a killed server refuses.
type quiet struct{}

func (quiet) Printf(context.Context, string, ...any) {}

func init() { redis.SetLogger(quiet{}) }

// Server is a server on a port and a folder of its own. It keeps what it has answered when it is killed.
type Server struct {
	tb   testing.TB
	args []string
	port int
	now  *child.Process
}

// Start starts a server with more arguments than it has by itself. It is killed when the test ends. The test is skipped when
// there is no redis-server.
func Start(tb testing.TB, args ...string) *Server {
	tb.Helper()
	if _, err := exec.LookPath("redis-server"); err != nil {
		tb.Skip("there is no redis-server in PATH: install one, by apt-get install redis-server for example")
	}
	s := &Server{tb: tb, port: child.FreePort()}
	s.args = append([]string{
		"--port", strconv.Itoa(s.port), "--bind", "127.0.0.1", "--dir", tb.TempDir(), "--logfile", "log",
		"--appendonly", "yes", "--appendfsync", "always",
	}, args...)
	s.Restart()
	return s
}

// Kill ends the server with SIGKILL.
func (s *Server) Kill() { s.now.Kill() }

// Restart starts the server again, with what it has stored, and returns when it answers.
func (s *Server) Restart() {
	s.tb.Helper()
	s.now = child.Start(s.tb, exec.Command("redis-server", s.args...))
	client := s.Client()
	await.Until(s.tb, "redisserver: an answer", func() bool { return s.answers(client) })
}

// answers reports whether this very process answers, and has read what was stored.
func (s *Server) answers(client *redis.Client) bool {
	info, _ := client.Info(s.tb.Context()).Result()
	return strings.Contains(info, fmt.Sprintf("process_id:%d\r\n", s.now.PID())) && !strings.Contains(info, "loading:1")
}

// Addr is where clients connect.
func (s *Server) Addr() string { return fmt.Sprintf("127.0.0.1:%d", s.port) }

// Client returns a new client. It is closed when the test ends.
func (s *Server) Client() *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: s.Addr(), MaxRetryBackoff: 20 * time.Millisecond})
	s.tb.Cleanup(func() { _ = client.Close() })
	return client
}
