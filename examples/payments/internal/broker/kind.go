package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/txidem/txidem-go/examples/payments/payment"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// Kind is a kind of broker, as the command line names it.
type Kind string

// Default is the kind that needs nothing but this program.
const Default Kind = "nats"

// kinds are all that there are.
var kinds = map[Kind]struct {
	title   string
	start   func(context.Context) (Broker, error)
	consume func(context.Context, Queue, *deadletter.Store, payment.Handler) error
}{
	"nats":     {"NATS JetStream (in-process)", startNATS, consumeNATS},
	"rabbitmq": {"RabbitMQ (temporary server)", startRabbitMQ, consumeRabbitMQ},
	"kafka":    {"kfake (in-process Kafka emulator)", startKafka, consumeKafka},
	"redis":    {"Redis (temporary server)", startRedis, consumeRedis},
}

// Names returns what there is to choose from.
func Names() string {
	var names []string
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		names = append(names, string(kind))
	}
	return strings.Join(names, ", ")
}

// Known reports whether there is such a kind.
func (k Kind) Known() bool {
	_, ok := kinds[k]
	return ok
}

// Title says what is started.
func (k Kind) Title() string { return kinds[k].title }

// Start starts a broker of this kind, on a free port of 127.0.0.1 and in a new temporary folder. End it with Stop.
func (k Kind) Start(ctx context.Context) (Broker, error) {
	b, err := kinds[k].start(ctx)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("broker: start %s: %w", k, err), b.Stop())
	}
	return b, nil
}

// newFolder makes a folder for the files of a server.
func newFolder() (string, error) { return os.MkdirTemp("", "txidem-broker-") }

// withInstallHint names the package to install if err reports a missing program.
func withInstallHint(err error, linuxPackage string) error {
	if errors.Is(err, exec.ErrNotFound) {
		return fmt.Errorf("%w: install the package %s, or use -broker %s", err, linuxPackage, Default)
	}
	return err
}
