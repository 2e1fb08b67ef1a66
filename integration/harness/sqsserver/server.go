// Package sqsserver runs moto, an emulator of SQS, SNS, EventBridge and IAM, on a loopback port.
//
// The scripts in launcher change moto in four ways: requests are serialized, long queues are fast, queues can survive SIGKILL,
// and a few documented rules of SQS that moto lacks are enforced. They depend on the internals of the pinned version.
package sqsserver

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/child"
	"github.com/txidem/txidem-go/integration/harness/need"
)

// Server is a moto process. Kill and Restart are not safe for concurrent use.
type Server struct {
	port    int
	journal string // empty if queues are only kept in memory
	process *child.Process
}

// Start starts a server whose queues survive Kill. It is killed when the test ends.
func Start(tb testing.TB) *Server {
	tb.Helper()
	s := &Server{port: child.FreePort(), journal: filepath.Join(tb.TempDir(), "journal")}
	s.Restart(tb)
	tb.Cleanup(s.Kill)
	return s
}

var shared struct {
	sync.Mutex
	server *Server
}

// Shared returns the server that the tests of a package share. TestMain must call StopShared after the last test.
func Shared(tb testing.TB) *Server {
	tb.Helper()
	shared.Lock()
	defer shared.Unlock()
	if shared.server == nil {
		s := &Server{port: child.FreePort()}
		s.Restart(tb)
		shared.server = s
	}
	return shared.server
}

// StopShared kills the shared server, if one was started.
func StopShared() {
	if shared.server != nil {
		shared.server.Kill()
	}
}

// URL is the endpoint of every service.
func (s *Server) URL() string { return fmt.Sprintf("http://127.0.0.1:%d", s.port) }

// Kill ends the server with SIGKILL.
func (s *Server) Kill() { s.process.Kill() }

// Restart starts a killed server on the same port, and returns when it is ready.
func (s *Server) Restart(tb testing.TB) {
	tb.Helper()
	process, err := child.Serve(tb.Context(), s.command(tb), s.probe)
	require.NoError(tb, err)
	s.process = process
}

func (s *Server) command(tb testing.TB) *exec.Cmd {
	tb.Helper()
	need.Program(tb, "python3", "python3-venv")
	python, err := Install(tb.Context())
	require.NoError(tb, err)
	scripts := tb.TempDir() // only read at start
	require.NoError(tb, os.CopyFS(scripts, launcher))
	cmd := exec.Command(python, filepath.Join(scripts, "launcher", "serve.py"), strconv.Itoa(s.port))
	if s.journal != "" {
		cmd.Args = append(cmd.Args, s.journal)
	}
	// moto uses boto3, which must not find the developer's AWS configuration.
	cmd.Env = []string{
		"AWS_ACCESS_KEY_ID=" + administrator, "AWS_SECRET_ACCESS_KEY=" + administrator, "AWS_EC2_METADATA_DISABLED=true",
		"AWS_CONFIG_FILE=" + os.DevNull, "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull, "AWS_ENDPOINT_URL=" + s.URL(),
		"MOTO_DISABLE_GLOBAL_CORS=true",
	}
	return cmd
}

func (s *Server) probe(ctx context.Context) error {
	_, err := Connect(s.URL()).ListQueues(ctx, &sqs.ListQueuesInput{}, func(o *sqs.Options) { o.Retryer = aws.NopRetryer{} })
	return err
}
