package rabbitserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/txidem/txidem-go/integration/harness/child"
)

// Files in a node's folder.
const (
	configFile  = "rabbitmq.conf"
	pluginsFile = "plugins"
)

// Options configure a Node. The zero value gives RabbitMQ's defaults.
type Options struct {
	Config     string   // the contents of rabbitmq.conf
	Plugins    []string // the plugins to enable
	ErlangArgs string   // additional arguments of the Erlang VM
}

func (o Options) write(folder string) error {
	return errors.Join(
		os.WriteFile(filepath.Join(folder, configFile), []byte(o.Config+"\n"), 0o600),
		os.WriteFile(filepath.Join(folder, pluginsFile), []byte("["+strings.Join(o.Plugins, ",")+"]."), 0o600),
	)
}

// Node is a RabbitMQ process with a private epmd, both on free loopback ports. Tests use [Start] instead.
type Node struct {
	programs installation
	port     int
	env      []string
	epmd     *child.Process
	process  *child.Process
}

// Launch starts the system's RabbitMQ with its files in folder, and returns once it is ready. The caller must stop it.
func Launch(ctx context.Context, folder string, opts Options) (*Node, error) {
	return installation{}.launch(ctx, folder, opts)
}

func (i installation) launch(ctx context.Context, folder string, opts Options) (*Node, error) {
	if err := opts.write(folder); err != nil {
		return nil, err
	}
	epmdPort := strconv.Itoa(child.FreePort())
	epmd, err := i.startEPMD(ctx, epmdPort)
	if err != nil {
		return nil, err
	}
	n := &Node{programs: i, port: child.FreePort(), epmd: epmd}
	n.env = n.environ(folder, epmdPort, opts.ErlangArgs)
	if err := n.start(ctx); err != nil {
		epmd.Kill()
		return nil, err
	}
	return n, nil
}

// startEPMD starts Erlang's port mapper. Without one, the node would start a daemon that outlives it.
func (i installation) startEPMD(ctx context.Context, port string) (*child.Process, error) {
	return child.Serve(ctx, exec.Command(i.epmd(), "-address", "127.0.0.1", "-port", port), func(context.Context) error {
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

func (n *Node) environ(folder, epmdPort, erlangArgs string) []string {
	return append(os.Environ(),
		"PATH="+n.programs.path(),
		"HOME="+folder, // has the cookie
		"ERL_EPMD_ADDRESS=127.0.0.1",
		"ERL_EPMD_PORT="+epmdPort,
		"RABBITMQ_NODENAME=txidem@localhost",
		"RABBITMQ_NODE_IP_ADDRESS=127.0.0.1",
		"RABBITMQ_NODE_PORT="+strconv.Itoa(n.port),
		"RABBITMQ_DIST_PORT="+strconv.Itoa(child.FreePort()),
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-kernel inet_dist_use_interface {127,0,0,1} "+erlangArgs,
		"RABBITMQ_CTL_ERL_ARGS=-kernel inet_dist_use_interface {127,0,0,1}",
		"RABBITMQ_MNESIA_BASE="+filepath.Join(folder, "data"),
		"RABBITMQ_LOG_BASE="+filepath.Join(folder, "log"),
		"RABBITMQ_ENABLED_PLUGINS_FILE="+filepath.Join(folder, pluginsFile),
		"RABBITMQ_CONFIG_FILE="+filepath.Join(folder, configFile),
		"RABBITMQ_CONF_ENV_FILE="+os.DevNull,
		"RABBITMQ_ALLOW_INPUT=1", // the script becomes the server then, which ends with its standard input
	)
}

func (n *Node) start(ctx context.Context) error {
	cmd := exec.Command(n.programs.script("rabbitmq-server"))
	cmd.Env = n.env
	process, err := child.Serve(ctx, cmd, n.probe)
	if err != nil {
		return err
	}
	n.process = process
	return nil
}

func (n *Node) probe(context.Context) error {
	conn, err := n.Dial()
	if err != nil {
		return err
	}
	return conn.Close()
}

// Kill sends SIGKILL to RabbitMQ and waits for it to exit. Its epmd keeps running.
func (n *Node) Kill() { n.process.Kill() }

// Stop kills RabbitMQ and its epmd.
func (n *Node) Stop() {
	n.Kill()
	n.epmd.Kill()
}

// URL returns the client address.
func (n *Node) URL() string { return fmt.Sprintf("amqp://guest:guest@127.0.0.1:%d", n.port) }

// Dial connects to the node.
func (n *Node) Dial() (*amqp.Connection, error) { return amqp.Dial(n.URL()) }
