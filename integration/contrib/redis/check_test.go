package redis

import (
	"bytes"
	"log"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	redisstore "github.com/txidem/txidem-go/contrib/redis"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
)

func TestCheck(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		args []string
		want []string
	}{
		"append-only file": {args: []string{"--appendonly", "yes", "--save", ""}},
		"snapshots":        {args: []string{"--save", "3600", "1"}},
		"evicts any key": {
			args: []string{"--maxmemory-policy", "allkeys-lru"}, want: []string{`maxmemory-policy is "allkeys-lru"`},
		},
		"evicts keys that expire": {
			args: []string{"--maxmemory-policy", "volatile-ttl"}, want: []string{`maxmemory-policy is "volatile-ttl"`},
		},
		"nothing is kept": {args: []string{"--save", ""}, want: []string{"neither appendonly nor save"}},
		"no CONFIG":       {args: []string{"--save", "", "--rename-command", "CONFIG", ""}},
		"evicts, and no CONFIG": {
			args: []string{"--maxmemory-policy", "allkeys-lru", "--rename-command", "CONFIG", ""}, want: []string{"allkeys-lru"},
		},
		"all of it": {
			args: []string{"--save", "", "--maxmemory-policy", "allkeys-random", "--replicaof", "127.0.0.1", "1"},
			want: []string{`maxmemory-policy is "allkeys-random"`, "the server is a replica", "neither appendonly nor save"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			err := newStore(t, connect(t, redisserver.StartPlain(t, c.args...)), redisstore.Config{}).Check(t.Context())
			if c.want == nil {
				require.NoError(t, err)
				return
			}
			require.Error(t, err)
			lines := strings.Split(err.Error(), "\n")
			require.Len(t, lines, len(c.want), "one line for each finding: %v", err)
			for i, want := range c.want {
				require.Contains(t, lines[i], want)
			}
		})
	}
}

func TestCheckWithoutAServer(t *testing.T) {
	t.Parallel()
	srv := redisserver.StartPlain(t)
	srv.Kill()
	require.ErrorContains(t, newStore(t, connect(t, srv), redisstore.Config{}).Check(t.Context()), "read INFO")
}

// Managed services disable or deny these commands. Not parallel: it redirects the default logger.
func TestCheckWithoutInfoOrConfig(t *testing.T) {
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	srv := redisserver.StartPlain(t, "--rename-command", "INFO", "", "--rename-command", "CONFIG", "")
	require.NoError(t, newStore(t, connect(t, srv), redisstore.Config{}).Check(t.Context()))
	require.Contains(t, logged.String(), "maxmemory-policy")
	require.Contains(t, logged.String(), "appendonly")
}

func TestCheckWithAWrongPassword(t *testing.T) {
	t.Parallel()
	client := redisserver.StartPlain(t).User("resetpass >other ~* +@all")
	require.ErrorContains(t, newStore(t, client, redisstore.Config{}).Check(t.Context()), "WRONGPASS")
}

func TestDocumentedPermissions(t *testing.T) {
	t.Parallel()
	srv := redisserver.StartPlain(t)
	s := newStore(t, srv.User(srv.DocumentedRules("../../../contrib/redis/README.md")), redisstore.Config{Consumer: "mailer"})
	require.NoError(t, s.Check(t.Context()))
	require.NoError(t, deliver(t.Context(), s, "m"))
	seen, err := s.Seen(t.Context(), "m")
	require.NoError(t, err)
	require.True(t, seen)
	require.NoError(t, s.Forget(t.Context(), "m"))
}
