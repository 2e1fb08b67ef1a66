package redis

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redisstore "github.com/txidem/txidem-go/contrib/redis"
)

const (
	readyLimit = time.Minute // until a server answers, or a state comes about
	pollEvery  = 5 * time.Millisecond

	// Below the ranges from which ports for outgoing connections are taken, so that none of those can sit on the port
	// between a kill and the restart. That of a Cluster's bus is 10 000 above, and is below them too.
	lowestPort  = 20000
	highestPort = 22000
)

// durable is how a server keeps all that it has answered.
var durable = []string{"--appendonly", "yes", "--appendfsync", "always"}

// server is a redis-server of this test's own, with a folder of its own.
type server struct {
	t      *testing.T
	port   int
	dir    string
	args   []string
	proc   *os.Process
	exited chan struct{}
}

// startServer starts a server on a free port. It is killed when the test ends.
func startServer(t *testing.T, args ...string) *server {
	t.Helper()
	if _, err := exec.LookPath("redis-server"); err != nil {
		t.Skip("there is no redis-server in PATH: install one, by apt-get install redis-server for example")
	}
	s := &server{t: t, dir: t.TempDir(), args: args}
	t.Cleanup(s.kill)
	for range 5 {
		s.port = freePort(t)
		if s.start() {
			return s
		}
		s.kill()
	}
	log, _ := os.ReadFile(filepath.Join(s.dir, "log"))
	t.Fatalf("redis-server does not start:\n%s", log)
	return nil
}

func freePort(t *testing.T) int {
	t.Helper()
	for {
		port := lowestPort + rand.IntN(highestPort-lowestPort)
		if l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			require.NoError(t, l.Close())
			return port
		}
	}
}

// start runs the server in its folder, with what is in there, and reports whether it answers. One that finds its port taken
// ends.
func (s *server) start() bool {
	s.t.Helper()
	args := append([]string{}, s.args...)
	args = append(args, "--port", strconv.Itoa(s.port), "--bind", "127.0.0.1", "--dir", s.dir, "--logfile", "log")
	cmd := exec.Command("redis-server", args...)
	cmd.SysProcAttr = serverAttr()
	s.exited = make(chan struct{})
	started, exited := make(chan error), s.exited
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(exited)
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait()
		}
	}()
	require.NoError(s.t, <-started)
	s.proc = cmd.Process
	return s.answers()
}

// answers waits until this server answers, and no other on its port, or has ended.
func (s *server) answers() bool {
	s.t.Helper()
	client := redis.NewClient(&redis.Options{Addr: s.addr(), MaxRetries: -1})
	defer client.Close() //nolint:errcheck // nothing was written
	for deadline := time.Now().Add(readyLimit); time.Now().Before(deadline); time.Sleep(pollEvery) {
		info, _ := client.Info(s.t.Context()).Result()
		if strings.Contains(info, fmt.Sprintf("process_id:%d\r\n", s.proc.Pid)) && !strings.Contains(info, "loading:1") {
			return true
		}
		select {
		case <-s.exited:
			return false
		default:
		}
	}
	return false
}

// kill ends the server with SIGKILL.
func (s *server) kill() {
	if s.proc != nil {
		_ = s.proc.Kill() // fails only for one that is gone already
		<-s.exited
	}
}

func (s *server) addr() string { return fmt.Sprintf("127.0.0.1:%d", s.port) }

// client returns a new client of the server, with go-redis' own retries.
func (s *server) client() *redis.Client {
	return open(s.t, &redis.UniversalOptions{Addrs: []string{s.addr()}}).(*redis.Client)
}

// open returns a client that is closed when the test ends.
func open(t *testing.T, opts *redis.UniversalOptions) redis.UniversalClient {
	t.Helper()
	opts.ContextTimeoutEnabled = true
	opts.MaxRetryBackoff = 20 * time.Millisecond
	client := redis.NewUniversalClient(opts)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func newStore(t *testing.T, client redis.UniversalClient, cfg redisstore.Config) *redisstore.Store {
	t.Helper()
	if cfg.Consumer == "" {
		cfg.Consumer = t.Name()
	}
	s, err := redisstore.New(client, &cfg)
	require.NoError(t, err)
	return s
}

// eventually waits for a state.
func eventually(t *testing.T, what string, reached func() bool) {
	t.Helper()
	for deadline := time.Now().Add(3 * readyLimit); !reached(); time.Sleep(pollEvery) {
		if time.Now().After(deadline) {
			t.Fatalf("never reached: %s", what)
		}
	}
}
