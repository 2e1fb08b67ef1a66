// Package kafkaserver runs a broker for the tests of contrib/kafka, as a process that a test can kill. It is kfake, with
// which franz-go is tested: it speaks Kafka's protocol, has consumer groups and keeps what it has stored, but it is not
// Kafka. With TXIDEM_KAFKA=host:port the tests use the broker there instead, and kill only their workers.
package kafkaserver

import (
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/child"
)

const (
	envAddress = "TXIDEM_KAFKA" // of a broker to use instead

	// The environment of a server.
	envFolder = "TXIDEM_KAFKA_FOLDER"
	envPort   = "TXIDEM_KAFKA_PORT"
)

// init makes this process a server when the environment says so. It does not return then.
func init() {
	if folder := os.Getenv(envFolder); folder != "" {
		serve(folder, os.Getenv(envPort))
	}
}

func serve(folder, port string) {
	number, err := strconv.Atoi(port)
	if err != nil {
		panic(err)
	}
	if _, err := Embed(kfake.Ports(number), kfake.DataDir(folder)); err != nil {
		panic(err)
	}
	child.UntilOrphaned()
	os.Exit(0)
}

// Embed runs a single broker inside this process. The caller must close it.
func Embed(opts ...kfake.Opt) (*kfake.Cluster, error) {
	defaults := []kfake.Opt{kfake.NumBrokers(1), kfake.GroupMinSessionTimeout(SessionTimeout())}
	return kfake.NewCluster(append(defaults, opts...)...)
}

// SessionTimeout is the shortest after which the broker takes a consumer for dead.
func SessionTimeout() time.Duration {
	if os.Getenv(envAddress) != "" {
		return 6 * time.Second // Kafka's default
	}
	return 2 * time.Second
}

// Server is a broker, on a port and a folder of its own unless it is the one of TXIDEM_KAFKA.
type Server struct {
	tb     testing.TB
	name   string // in the names of its topics and groups
	folder string
	port   int
	now    *child.Process
}

// Start starts a broker. It is killed when the test ends.
func Start(tb testing.TB) *Server {
	tb.Helper()
	s := &Server{tb: tb, name: strconv.FormatInt(time.Now().UnixNano(), 36)}
	if os.Getenv(envAddress) == "" {
		s.folder, s.port = tb.TempDir(), child.FreePort()
	}
	s.Restart()
	return s
}

// Address is where clients connect.
func (s *Server) Address() string {
	if !s.Ours() {
		return os.Getenv(envAddress)
	}
	return fmt.Sprintf("127.0.0.1:%d", s.port)
}

// Name returns the name of a topic or group of this test, beside those of others.
func (s *Server) Name(base string) string { return base + "." + s.name }

// Ours reports whether the broker is there to be killed.
func (s *Server) Ours() bool { return s.folder != "" }

// Kill ends the broker with SIGKILL, if it is ours.
func (s *Server) Kill() {
	if s.Ours() {
		s.now.Kill()
	}
}

// Restart starts the broker again, if it is ours, with what it has stored, and returns when it answers.
func (s *Server) Restart() {
	s.tb.Helper()
	if s.Ours() {
		s.now = child.Start(s.tb, child.Again(envFolder+"="+s.folder, envPort+"="+strconv.Itoa(s.port)))
	}
	await.Until(s.tb, "kafkaserver: an answer at "+s.Address(), s.answers)
}

func (s *Server) answers() bool {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Address()))
	if err != nil {
		return false
	}
	defer client.Close()
	_, err = kadm.NewClient(client).BrokerMetadata(s.tb.Context())
	return err == nil
}
