package redis

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	redisstore "github.com/txidem/txidem-go/contrib/redis"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
	"github.com/txidem/txidem-go/txidem"
)

// A failure that every message would meet pauses a consumer. One that belongs to a single key must not.
func TestOutagesAreSystemFailures(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		command []any // nil kills the server
		system  bool
	}{
		"killed":        {nil, true},
		"out of memory": {[]any{"CONFIG", "SET", "maxmemory", 1}, true},
		"no replicas":   {[]any{"CONFIG", "SET", "min-replicas-to-write", 1}, true},
		"no permission": {[]any{"ACL", "SETUSER", "default", "-set"}, true},
		"foreign key":   {[]any{"LPUSH", "txidem:c:m", "x"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			srv := redisserver.StartPlain(t)
			client := connect(t, srv)
			if c.command == nil {
				srv.Kill()
			} else {
				require.NoError(t, client.Do(t.Context(), c.command...).Err())
			}
			err := deliver(t.Context(), newStore(t, client, redisstore.Config{Consumer: "c"}), "m")
			require.Error(t, err)
			require.Equal(t, c.system, txidem.Settle(err, 1).System, err)
		})
	}
}

func TestOversizedIDIsNoOutage(t *testing.T) {
	t.Parallel()
	srv := redisserver.StartPlain(t, "--proto-max-bulk-len", "1mb")
	_, err := newStore(t, connect(t, srv), redisstore.Config{}).Claim(t.Context(), strings.Repeat("x", 2<<20))
	require.Error(t, err)
	require.False(t, txidem.Settle(err, 1).System, err)
}

func deliver(ctx context.Context, s *redisstore.Store, id string) error {
	return txidem.WrapClaim(s, func(id string) string { return id }, func(context.Context, string) error { return nil })(ctx, id)
}
