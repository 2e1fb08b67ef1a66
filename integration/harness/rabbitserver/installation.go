package rabbitserver

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"

	"github.com/txidem/txidem-go/integration/harness/conda"
	"github.com/txidem/txidem-go/integration/harness/need"
)

// DefaultVersion is the release from conda-forge that tests run.
const DefaultVersion = "4.2"

// installation locates RabbitMQ's and Erlang's programs. The zero value is the system's package.
type installation struct{ condaPrefix string }

// Need skips the test if the system's RabbitMQ, which [Launch] runs, is not installed.
func Need(tb testing.TB) {
	tb.Helper()
	need.Program(tb, installation{}.script("rabbitmq-server"), "rabbitmq-server")
}

// selected returns the installation that TXIDEM_RABBITMQ names, or skips the test.
func selected(tb testing.TB) installation {
	tb.Helper()
	version := cmp.Or(os.Getenv("TXIDEM_RABBITMQ"), DefaultVersion)
	if version == "system" {
		Need(tb)
		return installation{}
	}
	return installation{condaPrefix: conda.Need(tb, "rabbitmq-server="+version)}
}

// script locates one of RabbitMQ's scripts. The wrappers that Linux packages put on PATH do not run as an ordinary user.
func (i installation) script(name string) string {
	if i.condaPrefix != "" {
		return filepath.Join(i.condaPrefix, "lib/rabbitmq/sbin", name)
	}
	path := filepath.Join("/usr/lib/rabbitmq/bin", name)
	if _, err := os.Stat(path); err == nil {
		return path
	}
	return name
}

func (i installation) epmd() string {
	if i.condaPrefix == "" {
		return "epmd"
	}
	return filepath.Join(i.condaPrefix, "bin/epmd")
}

// path returns a PATH on which the scripts find the matching Erlang.
func (i installation) path() string {
	if i.condaPrefix == "" {
		return os.Getenv("PATH")
	}
	return filepath.Join(i.condaPrefix, "bin") + string(os.PathListSeparator) + os.Getenv("PATH")
}
