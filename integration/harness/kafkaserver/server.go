// Package kafkaserver runs Apache Kafka for tests: one KRaft node on loopback, installed from its Maven artifacts.
//
// TXIDEM_KAFKA_VERSION selects another 4.x release. With TXIDEM_KAFKA=host:port the tests use that broker instead, never
// kill it, and leave their topics and groups behind.
package kafkaserver

import (
	"crypto/rand"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/txidem/txidem-go/integration/harness/need"
)

const (
	envAddress = "TXIDEM_KAFKA"
	envVersion = "TXIDEM_KAFKA_VERSION"
)

// SessionTimeout is the shortest session timeout that the broker allows a member of a classic group.
func SessionTimeout() time.Duration {
	if os.Getenv(envAddress) != "" {
		return 6 * time.Second // Kafka's default
	}
	return 2 * time.Second
}

// Server is one test's handle on a broker.
type Server struct {
	tb        testing.TB
	node      *node // nil for an external broker
	exclusive bool
}

// Start starts a broker that the test may kill. It is removed when the test ends.
func Start(tb testing.TB) *Server {
	tb.Helper()
	// A restarted broker cannot register until the session of the killed one has expired.
	s := open(tb, func() (*node, error) { return startNode("broker.session.timeout.ms=2000") })
	if s.node != nil {
		s.exclusive = true
		tb.Cleanup(s.node.remove)
	}
	return s
}

var shared struct {
	once sync.Once
	node *node
	err  error
}

// Shared returns the broker that the tests of a package share, starting it on first use. TestMain must call StopShared.
func Shared(tb testing.TB) *Server {
	tb.Helper()
	return open(tb, func() (*node, error) {
		shared.once.Do(func() { shared.node, shared.err = startNode() })
		return shared.node, shared.err
	})
}

// StopShared removes the shared broker, if a test started it.
func StopShared() {
	if shared.node != nil {
		shared.node.remove()
	}
}

func open(tb testing.TB, start func() (*node, error)) *Server {
	tb.Helper()
	if os.Getenv(envAddress) != "" {
		return &Server{tb: tb}
	}
	need.Program(tb, "java", "default-jre-headless")
	need.Program(tb, "mvn", "maven")
	n, err := start()
	if err != nil {
		tb.Fatalf("kafkaserver: %v", err)
	}
	return &Server{tb: tb, node: n}
}

// Address is where clients connect without authentication.
func (s *Server) Address() string {
	if s.node == nil {
		return os.Getenv(envAddress)
	}
	return s.node.plaintext
}

// Name returns a unique name for a topic or group.
func Name(base string) string { return base + "." + rand.Text()[:10] }

// Kill ends a broker that Start started with SIGKILL. It leaves a shared or external broker running.
func (s *Server) Kill() {
	if s.exclusive {
		s.node.process.Kill()
	}
}

// Restart starts a killed broker with its data, and returns when it is ready.
func (s *Server) Restart() {
	s.tb.Helper()
	if !s.exclusive {
		return
	}
	if err := s.node.start(); err != nil {
		s.tb.Fatalf("kafkaserver: %v", err)
	}
}
