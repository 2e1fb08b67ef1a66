// Package rabbitserver runs a real RabbitMQ, as a process that a test can kill.
package rabbitserver

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/child"
)

// scripts are where Linux packages have the server's scripts, which run as any user. Those that they put in the PATH do not.
const scripts = "/usr/lib/rabbitmq/bin"

// Server is a node of its own: with its name, ports, folder and epmd, which listen on loopback only.
type Server struct {
	tb   testing.TB
	port int
	env  []string
	now  *child.Process
}

// Start starts a server with the default settings. It is killed when the test ends. Without RabbitMQ on this machine the test
// is skipped.
func Start(tb testing.TB) *Server {
	tb.Helper()
	if script("rabbitmq-server") == "" {
		tb.Skip("rabbitserver: there is no rabbitmq-server here: install the package of that name")
	}
	folder, epmd := tb.TempDir(), strconv.Itoa(child.FreePort())
	child.Start(tb, exec.Command("epmd", "-address", "127.0.0.1", "-port", epmd))
	s := &Server{tb: tb, port: child.FreePort()}
	s.env = append(os.Environ(),
		"HOME="+folder, // has the cookie
		"ERL_EPMD_ADDRESS=127.0.0.1",
		"ERL_EPMD_PORT="+epmd,
		"RABBITMQ_NODENAME=test@localhost",
		"RABBITMQ_NODE_IP_ADDRESS=127.0.0.1",
		"RABBITMQ_NODE_PORT="+strconv.Itoa(s.port),
		"RABBITMQ_DIST_PORT="+strconv.Itoa(child.FreePort()),
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-kernel inet_dist_use_interface {127,0,0,1}",
		"RABBITMQ_MNESIA_BASE="+filepath.Join(folder, "data"),
		"RABBITMQ_LOG_BASE="+filepath.Join(folder, "log"),
		"RABBITMQ_ENABLED_PLUGINS_FILE="+filepath.Join(folder, "plugins"),
		"RABBITMQ_CONFIG_FILE="+filepath.Join(folder, "none"), // not that of the machine
		"RABBITMQ_CONF_ENV_FILE="+os.DevNull,
		"RABBITMQ_ALLOW_INPUT=1", // the script becomes the server then, which ends with its standard input
	)
	s.Restart()
	return s
}

// script returns the path of one of the server's scripts, or "".
func script(name string) string {
	path := filepath.Join(scripts, name)
	if _, err := os.Stat(path); err == nil {
		return path
	}
	path, _ = exec.LookPath(name) // "" with an error
	return path
}

// Kill ends the server with SIGKILL.
func (s *Server) Kill() { s.now.Kill() }

// Restart starts the server again, with what it has stored, and returns when it answers.
func (s *Server) Restart() {
	s.tb.Helper()
	cmd := exec.Command(script("rabbitmq-server"))
	cmd.Env = s.env
	s.now = child.Start(s.tb, cmd)
	await.Until(s.tb, "rabbitserver: an answer", s.answers)
}

func (s *Server) answers() bool {
	conn, err := s.Dial()
	if err != nil {
		return false
	}
	return conn.Close() == nil
}

// URL is where clients connect.
func (s *Server) URL() string { return fmt.Sprintf("amqp://guest:guest@127.0.0.1:%d", s.port) }

// Dial connects to the server.
func (s *Server) Dial() (*amqp.Connection, error) { return amqp.Dial(s.URL()) }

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
