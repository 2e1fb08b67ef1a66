// Package natsserver runs a real NATS server with JetStream, as a process that a test can kill. By default that is the test
// binary, started again. Set TXIDEM_NATS_SERVER to the path of a nats-server binary to test another version.
package natsserver

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/child"
)

const (
	envProgram = "TXIDEM_NATS_SERVER"
	envConfig  = "TXIDEM_NATS_CONFIG" // the configuration file of a child process
)

// init turns a child process into a server, in which case it does not return.
func init() {
	file := os.Getenv(envConfig)
	if file == "" {
		return
	}
	options, err := server.ProcessConfigFile(file)
	if err != nil {
		panic(err)
	}
	if _, err := run(options); err != nil {
		panic(err)
	}
	child.UntilOrphaned()
	os.Exit(0)
}

// Embed runs a server inside this process, on a loopback port, and returns once it is ready. The caller must shut it down.
func Embed(folder string, port int) (*server.Server, error) {
	return run(&server.Options{Host: "127.0.0.1", Port: port, JetStream: true, StoreDir: folder})
}

func run(options *server.Options) (*server.Server, error) {
	options.NoLog, options.NoSigs = true, true
	s, err := server.NewServer(options)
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
	config string
	port   int
	now    *child.Process
}

// Start starts a server. It is killed when the test ends. Clients without credentials have every permission.
func Start(tb testing.TB, users ...User) *Server {
	tb.Helper()
	folder := tb.TempDir()
	s := &Server{tb: tb, config: filepath.Join(folder, "nats.conf"), port: child.FreePort()}
	if err := os.WriteFile(s.config, []byte(config(folder, s.port, users)), 0o600); err != nil {
		tb.Fatal(err)
	}
	s.Restart()
	return s
}

// Kill ends the server with SIGKILL.
func (s *Server) Kill() { s.now.Kill() }

// Restart starts the server again, with what it has stored, and returns when it answers.
func (s *Server) Restart() {
	s.tb.Helper()
	cmd := child.Again(envConfig + "=" + s.config)
	if program := os.Getenv(envProgram); program != "" {
		cmd = exec.Command(program, "--config", s.config, "--log", s.config+".log")
	}
	s.now = child.Start(s.tb, cmd)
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
