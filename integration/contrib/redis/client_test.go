package redis

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redisstore "github.com/txidem/txidem-go/contrib/redis"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
)

// connect returns a new client of the server, with go-redis' own retries.
func connect(t *testing.T, server *redisserver.Server) *redis.Client {
	t.Helper()
	return open(t, &redis.UniversalOptions{Addrs: []string{server.Addr()}}).(*redis.Client)
}

// open returns a client that is closed when the test ends.
func open(t *testing.T, opts *redis.UniversalOptions) redis.UniversalClient {
	t.Helper()
	opts.ContextTimeoutEnabled = true
	opts.MaxRetryBackoff = 20 * time.Millisecond
	client := redis.NewUniversalClient(opts)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func newStore(t *testing.T, client redis.UniversalClient, cfg redisstore.Config) *redisstore.Store {
	t.Helper()
	if cfg.Consumer == "" {
		cfg.Consumer = t.Name()
	}
	s, err := redisstore.New(client, &cfg)
	require.NoError(t, err)
	return s
}
