// Package sqsserver runs a server that speaks SQS, as a process that a test can kill: fauxqs, from npm, which keeps its
// messages in SQLite.
package sqsserver

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/child"
)

// Env names another server to test with, by its URL. That one is not killed. The usual variables say who asks it:
// AWS_REGION, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN.
const Env = "TXIDEM_SQS"

// Server is a server on a port and a folder of its own, or the one that Env names.
type Server struct {
	tb     testing.TB
	url    string
	port   int // 0 for another one
	folder string
	now    *child.Process
}

// Start starts a server. It is killed when the test ends.
func Start(tb testing.TB) *Server {
	tb.Helper()
	tb.Cleanup(client.CloseIdleConnections)
	if url := os.Getenv(Env); url != "" {
		return &Server{tb: tb, url: url}
	}
	port := child.FreePort()
	s := &Server{tb: tb, url: fmt.Sprintf("http://127.0.0.1:%d", port), port: port, folder: tb.TempDir()}
	s.Restart()
	return s
}

// Kill ends the server with SIGKILL.
func (s *Server) Kill() {
	if s.port != 0 {
		s.now.Kill()
	}
}

// Restart starts the server again, with what it has stored, and returns when it answers.
func (s *Server) Restart() {
	s.tb.Helper()
	if s.port == 0 {
		s.tb.Logf("sqsserver: %s is not killed", s.url)
		return
	}
	s.now = child.Start(s.tb, serve(s.tb, strconv.Itoa(s.port), s.folder))
	await.Until(s.tb, "sqsserver: an answer", s.answers)
}

func (s *Server) answers() bool {
	_, err := Connect(s.url).ListQueues(s.tb.Context(), &sqs.ListQueuesInput{}, func(o *sqs.Options) {
		o.Retryer = aws.NopRetryer{}
	})
	return err == nil
}

// URL is where clients connect.
func (s *Server) URL() string { return s.url }

// client is the SDK's own, but one whose idle connections can be closed.
var client = &http.Client{Transport: awshttp.NewBuildableClient().GetTransport()}

// Connect returns a client of the server with that URL.
func Connect(url string) *sqs.Client {
	return sqs.New(sqs.Options{
		BaseEndpoint: &url,
		HTTPClient:   client,
		Region:       cmp.Or(os.Getenv("AWS_REGION"), "us-east-1"),
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{
				AccessKeyID:     cmp.Or(os.Getenv("AWS_ACCESS_KEY_ID"), "test"),
				SecretAccessKey: cmp.Or(os.Getenv("AWS_SECRET_ACCESS_KEY"), "test"),
				SessionToken:    os.Getenv("AWS_SESSION_TOKEN"),
			}, nil
		}),
	})
}
