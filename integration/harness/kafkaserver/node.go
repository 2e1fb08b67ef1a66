package kafkaserver

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/txidem/txidem-go/integration/harness/child"
)

//go:embed server.properties
var properties string

// node is a process of Apache Kafka with its data.
type node struct {
	installation                installation
	folder                      string
	plaintext, sasl, controller string // listener addresses
	process                     *child.Process
}

func newNode(i installation, folder string) *node {
	address := func() string { return fmt.Sprintf("127.0.0.1:%d", child.FreePort()) }
	return &node{installation: i, folder: folder, plaintext: address(), sasl: address(), controller: address()}
}

// startNode starts an empty node with extra lines of configuration. The caller must remove it.
func startNode(settings ...string) (*node, error) {
	i, err := installed()
	if err != nil {
		return nil, err
	}
	folder, err := os.MkdirTemp("", "txidem-kafka-")
	if err != nil {
		return nil, err
	}
	n := newNode(i, folder)
	err = errors.Join(os.CopyFS(n.data(), os.DirFS(i.path("data"))), n.configure(settings...))
	if err == nil {
		err = n.start()
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(folder))
	}
	return n, nil
}

func (n *node) data() string { return filepath.Join(n.folder, "data") }

func (n *node) configFile() string { return filepath.Join(n.folder, "server.properties") }

func (n *node) configure(settings ...string) error {
	lines := append([]string{
		properties,
		"log.dirs=" + filepath.ToSlash(n.data()),
		"listeners=PLAINTEXT://" + n.plaintext + ",SASL_PLAINTEXT://" + n.sasl + ",CONTROLLER://" + n.controller,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"controller.quorum.voters=1@" + n.controller,
		"listener.name.sasl_plaintext.plain.sasl.jaas.config=" + loginModule(),
	}, settings...)
	return os.WriteFile(n.configFile(), []byte(strings.Join(lines, "\n")), 0o600)
}

func (n *node) start() error {
	process, err := child.Serve(context.Background(), n.installation.java("kafka.Kafka", n.configFile()), n.probe)
	if err == nil {
		n.process = process
	}
	return err
}

// probe succeeds once the group coordinator serves requests.
func (n *node) probe(ctx context.Context) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(n.plaintext),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }))
	if err != nil {
		return err
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).FetchOffsets(ctx, "probe"); !errors.Is(err, kerr.GroupIDNotFound) {
		return err
	}
	return nil
}

func (n *node) remove() {
	n.process.Kill()
	_ = os.RemoveAll(n.folder) // a leftover temporary folder fails no test
}
