package brokers

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/readme"
)

// What the README of an adapter adds to a program is in its example, which compiles.
func TestReadmes(t *testing.T) {
	t.Parallel()
	for _, adapter := range []string{"kafka", "nats", "rabbitmq", "redisstreams", "sqs"} {
		t.Run(adapter, func(t *testing.T) {
			t.Parallel()
			folder := "../../../contrib/" + adapter + "/"
			readme.RequireIn(t, readme.Blocks(t, folder+"README.md", "diff", "go"), folder+"example_test.go")
		})
	}
}
