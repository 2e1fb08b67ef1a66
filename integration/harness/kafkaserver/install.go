package kafkaserver

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/txidem/txidem-go/integration/harness/cache"
)

const (
	defaultVersion = "4.4.0"
	copyJars       = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies"
	clusterID      = "dHhpZGVtLWthZmthLXRlcw"
)

//go:embed pom.xml
var pom []byte

// installation is a folder with Kafka's jars and a formatted data folder, which each node copies.
type installation string

// Install downloads Kafka with Maven unless it is cached. Start and Shared do so on demand.
func Install() error {
	_, err := installed()
	return err
}

func installed() (installation, error) {
	version := cmp.Or(os.Getenv(envVersion), defaultVersion)
	folder, err := cache.Install(context.Background(), "kafka-"+version, func(folder string) error {
		return installation(folder).create(version)
	})
	return installation(folder), err
}

func (i installation) create(version string) error {
	if err := os.Mkdir(string(i), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(i.path("pom.xml"), pom, 0o600); err != nil {
		return err
	}
	err := run(exec.Command("mvn", "--batch-mode", "--quiet", "--file", i.path("pom.xml"), copyJars,
		"-Dkafka.version="+version, "-DoutputDirectory="+i.path("libs")))
	if err != nil {
		return err
	}
	template := newNode(i, string(i))
	if err := template.configure(); err != nil {
		return err
	}
	return run(i.java("kafka.tools.StorageTool", "format", "--cluster-id", clusterID, "--config", template.configFile()))
}

func (i installation) path(name string) string { return filepath.Join(string(i), name) }

// java returns a command for a JVM that favors start-up time over throughput.
func (i installation) java(args ...string) *exec.Cmd {
	return exec.Command("java", append([]string{
		"-Xms256m", "-Xmx768m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", i.path("libs/*"),
	}, args...)...)
}

func run(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}
