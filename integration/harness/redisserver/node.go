package redisserver

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/txidem/txidem-go/integration/harness/child"
)

const program = "redis-server"

// Node is a redis-server process on a free loopback port. Tests use [Start] instead.
type Node struct {
	path    string
	args    []string
	port    int
	process *child.Process
}

// Launch starts the redis-server on PATH with its files in folder, and returns once it is ready. The first argument may be
// a configuration file. The caller must kill the node.
func Launch(ctx context.Context, folder string, args ...string) (*Node, error) {
	return launch(ctx, program, folder, args)
}

func launch(ctx context.Context, path, folder string, args []string) (*Node, error) {
	n := &Node{path: path, port: child.FreePort()}
	n.args = slices.Concat(args, []string{"--port", strconv.Itoa(n.port), "--bind", "127.0.0.1", "--dir", folder})
	if err := n.start(ctx); err != nil {
		return nil, err
	}
	return n, nil
}

func (n *Node) start(ctx context.Context) error {
	cmd := exec.Command(n.path, n.args...)
	process, err := child.Serve(ctx, cmd, func(ctx context.Context) error { return n.probe(ctx, cmd.Process.Pid) })
	if err != nil {
		return err
	}
	n.process = process
	return nil
}

// probe succeeds when the process with this pid responds and has loaded its data.
func (n *Node) probe(ctx context.Context, pid int) error {
	client := redis.NewClient(&redis.Options{Addr: n.Addr(), MaxRetries: -1})
	defer func() { _ = client.Close() }()
	info, err := client.Info(ctx).Result()
	switch {
	case redis.HasErrorPrefix(err, "unknown command"): // INFO is disabled
		return client.Ping(ctx).Err()
	case err != nil:
		return err
	case !strings.Contains(info, fmt.Sprintf("process_id:%d\r\n", pid)):
		return errors.New("another server is listening on the port")
	case strings.Contains(info, "loading:1"):
		return errors.New("still loading its data")
	default:
		return nil
	}
}

// Kill sends SIGKILL and waits for the process to exit.
func (n *Node) Kill() { n.process.Kill() }

// Port returns the client port.
func (n *Node) Port() int { return n.port }

// Addr returns the client address.
func (n *Node) Addr() string { return fmt.Sprintf("127.0.0.1:%d", n.port) }
