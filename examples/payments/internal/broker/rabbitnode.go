package broker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/txidem/txidem-go/integration/harness/child"
	"github.com/txidem/txidem-go/integration/harness/rabbitserver"
)

// rabbitTick is how often the server counts the messages in quorum queues.
const rabbitTick = 100 * time.Millisecond

// rabbitNode is a RabbitMQ server that reports its message count.
type rabbitNode struct {
	folder      string
	metricsPort string
	server      *rabbitserver.Node
}

func (n *rabbitNode) start(ctx context.Context) (err error) {
	if n.folder, err = newFolder(); err != nil {
		return err
	}
	n.metricsPort = strconv.Itoa(child.FreePort())
	n.server, err = rabbitserver.Launch(ctx, n.folder, rabbitserver.Options{
		Config:     "prometheus.tcp.ip = 127.0.0.1\nprometheus.tcp.port = " + n.metricsPort,
		Plugins:    []string{"rabbitmq_prometheus"},
		ErlangArgs: fmt.Sprintf("-rabbit quorum_tick_interval %d", rabbitTick.Milliseconds()),
	})
	return withInstallHint(err, "rabbitmq-server")
}

// messages returns how many there are in all queues. It asks the server's Prometheus plugin: AMQP tells only of those that
// are with no worker.
func (n *rabbitNode) messages(ctx context.Context) (int, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://127.0.0.1:"+n.metricsPort+"/metrics", nil)
	if err != nil {
		return 0, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close() //nolint:errcheck // it was read
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		if value, ok := strings.CutPrefix(lines.Text(), "rabbitmq_queue_messages "); ok {
			return strconv.Atoi(value)
		}
	}
	return 0, errors.New("the Prometheus plugin does not report rabbitmq_queue_messages")
}

func (n *rabbitNode) stop() error {
	if n.server != nil {
		n.server.Stop()
	}
	return os.RemoveAll(n.folder)
}
