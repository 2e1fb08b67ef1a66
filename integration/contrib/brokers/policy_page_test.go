package brokers

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/readme"
)

func TestPolicyPageCompiles(t *testing.T) {
	t.Parallel()
	blocks := readme.Blocks(t, "../../../docs/policy.md", "go")
	require.Len(t, blocks, 2)
	readme.RequireCompiles(t, `package page

import (
	"context"
	"net/http"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	natstx "github.com/txidem/txidem-go/contrib/nats"
	"github.com/txidem/txidem-go/txidem"
)

type Charge struct{ ID string }

var _ txidem.HeaderReader = &Charge{}

func run(ctx context.Context, js jetstream.JetStream, consumer jetstream.Consumer, handle func(context.Context, Charge) error) error {
`+blocks[0].Code+"\nreturn err\n}\n"+blocks[1].Code)
}
