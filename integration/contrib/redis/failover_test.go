package redis

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redisstore "github.com/txidem/txidem-go/contrib/redis"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidemtest"
)

// startReplica starts a server that follows another one, and returns when it is in step with it.
func startReplica(t *testing.T, of *redisserver.Server) *redisserver.Server {
	t.Helper()
	require.NoError(t, connect(t, of).ConfigSet(t.Context(), "repl-diskless-sync-delay", "0").Err())
	r := redisserver.Start(t, "--replicaof", "127.0.0.1", strconv.Itoa(of.Port()))
	require.NoError(t, connect(t, of).Set(t.Context(), "in step", 1, 0).Err())
	client := connect(t, r)
	await.Until(t, "the replica is in step", func() bool { return client.Exists(t.Context(), "in step").Val() == 1 })
	return r
}

// requireReplicated waits until a record has come to the store's server.
func requireReplicated(t *testing.T, s *redisstore.Store, id string) {
	t.Helper()
	await.Until(t, "the record is replicated", func() bool {
		seen, err := s.Seen(t.Context(), id)
		return err == nil && seen
	})
}

// What the documentation says of a failover: a write that the replica has not got is lost, however well the master had kept
// it, and its message runs again; a claim too, and then two are at work.
func TestFailoverLosesTheLastWrites(t *testing.T) {
	t.Parallel()
	master := redisserver.Start(t)
	replica := startReplica(t, master)
	cfg := redisstore.Config{Consumer: "c"}
	before, after := newStore(t, connect(t, master), cfg), newStore(t, connect(t, replica), cfg)
	runs := map[string]int{}
	deliver := func(s *redisstore.Store, id string) error {
		return txidem.WrapClaim(s, func(id string) string { return id }, func(context.Context, string) error {
			runs[id]++
			return nil
		})(t.Context(), id)
	}
	require.NoError(t, deliver(before, "early"))
	requireReplicated(t, after, "early")

	require.NoError(t, connect(t, replica).ReplicaOf(t.Context(), "127.0.0.1", "1").Err(), "the network between them breaks")
	require.NoError(t, deliver(before, "late"), "the master acknowledges it")
	mine, err := before.Claim(t.Context(), "at work")
	require.NoError(t, err)
	require.True(t, mine)
	master.Kill()
	require.NoError(t, connect(t, replica).ReplicaOf(t.Context(), "NO", "ONE").Err())

	require.NoError(t, deliver(after, "early"))
	require.NoError(t, deliver(after, "late"))
	require.NoError(t, deliver(after, "at work"))
	require.Equal(t, map[string]int{"early": 1, "late": 2, "at work": 1}, runs)
}

// Through Sentinel a store goes on with the next master.
func TestSentinel(t *testing.T) {
	t.Parallel()
	master := redisserver.Start(t)
	replica := startReplica(t, master)
	sentinel := startSentinel(t, master)
	client := open(t, &redis.UniversalOptions{Addrs: []string{sentinel.Addr()}, MasterName: "shop"})
	s := newStore(t, client, redisstore.Config{})
	require.NoError(t, s.Check(t.Context()))
	require.NoError(t, s.Remember(t.Context(), "m"))
	requireReplicated(t, newStore(t, connect(t, replica), redisstore.Config{}), "m")

	master.Kill()
	// The timeout is lowered only now, so that a slow master cannot cause an early failover.
	require.NoError(t, connect(t, sentinel).Do(t.Context(), "SENTINEL", "SET", "shop", "down-after-milliseconds", 1000).Err())
	await.Until(t, "the next master takes claims", func() bool {
		mine, err := s.Claim(t.Context(), "n")
		return err == nil && mine
	})
	seen, err := s.Seen(t.Context(), "m")
	require.NoError(t, err)
	require.True(t, seen)
	require.Contains(t, connect(t, replica).Info(t.Context(), "replication").Val(), "role:master")
}

// startSentinel starts a Sentinel that watches the master as "shop".
func startSentinel(t *testing.T, master *redisserver.Server) *redisserver.Server {
	t.Helper()
	file := filepath.Join(t.TempDir(), "sentinel.conf") // which it writes to
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "sentinel monitor shop 127.0.0.1 %d 1\n"+
		"sentinel down-after-milliseconds shop 600000\nsentinel failover-timeout shop 2000\n", master.Port()), 0o600))
	sentinel := redisserver.StartPlain(t, file, "--sentinel")
	client := redis.NewSentinelClient(&redis.Options{Addr: sentinel.Addr()})
	defer client.Close() //nolint:errcheck // it has only read
	await.Until(t, "Sentinel knows the replica", func() bool {
		replicas, err := client.Replicas(t.Context(), "shop").Result()
		return err == nil && len(replicas) == 1
	})
	return sentinel
}

// In a Cluster each message is on the server of its key.
func TestCluster(t *testing.T) {
	t.Parallel()
	nodes := redisserver.StartCluster(t, 2)
	first, second := nodes[0], nodes[1]
	require.NoError(t, connect(t, second).ConfigSet(t.Context(), "save", "").Err())
	client := open(t, &redis.UniversalOptions{Addrs: []string{first.Addr(), second.Addr()}})
	txidemtest.TestStore(t, func(t *testing.T) txidem.Store { return newStore(t, client, redisstore.Config{}) })
	require.Positive(t, connect(t, first).DBSize(t.Context()).Val())
	require.Positive(t, connect(t, second).DBSize(t.Context()).Val())
	err := newStore(t, client, redisstore.Config{}).Check(t.Context())
	require.ErrorContains(t, err, second.Addr()+": neither appendonly nor save", "the one server that keeps nothing")
	require.NotContains(t, err.Error(), first.Addr())
}
