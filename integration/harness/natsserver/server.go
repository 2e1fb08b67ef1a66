// Package natsserver runs a real NATS server with JetStream, as a process that a test can kill: the program that imports it,
// started again.
package natsserver

import (
	"fmt"
	"os"
	"strconv"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/child"
)

// The environment of a server.
const (
	envFolder = "TXIDEM_NATS_FOLDER"
	envPort   = "TXIDEM_NATS_PORT"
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
	if _, err := Embed(folder, number); err != nil {
		panic(err)
	}
	child.UntilOrphaned()
	os.Exit(0)
}

// Embed runs a server inside this process, on a loopback port, and returns once it is ready. The caller must shut it down.
func Embed(folder string, port int) (*server.Server, error) {
	s, err := server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: port, JetStream: true, StoreDir: folder, NoLog: true, NoSigs: true,
	})
	if err != nil {
		return nil, err
	}
	s.Start()
	if !s.ReadyForConnections(await.Limit) {
		s.Shutdown()
		return nil, fmt.Errorf("natsserver: not ready within %v", await.Limit)
	}
	return s, nil
}

// Server is a server on a port and a folder of its own.
type Server struct {
	tb     testing.TB
	folder string
	port   int
	now    *child.Process
}

// Start starts a server. It is killed when the test ends.
func Start(tb testing.TB) *Server {
	tb.Helper()
	s := &Server{tb: tb, folder: tb.TempDir(), port: child.FreePort()}
	s.Restart()
	return s
}

// Kill ends the server with SIGKILL.
func (s *Server) Kill() { s.now.Kill() }

// Restart starts the server again, with what it has stored, and returns when it answers.
func (s *Server) Restart() {
	s.tb.Helper()
	s.now = child.Start(s.tb, child.Again(envFolder+"="+s.folder, envPort+"="+strconv.Itoa(s.port)))
	await.Until(s.tb, "natsserver: an answer", s.answers)
}

func (s *Server) answers() bool {
	conn, err := nats.Connect(s.URL())
	if err != nil {
		return false
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return false
	}
	_, err = js.AccountInfo(s.tb.Context())
	return err == nil
}

// URL is where clients connect.
func (s *Server) URL() string { return fmt.Sprintf("nats://127.0.0.1:%d", s.port) }
