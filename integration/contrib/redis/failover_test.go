package redis

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redisstore "github.com/txidem/txidem-go/contrib/redis"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidemtest"
)

// startReplica starts a server that follows another one, and returns when it is in step with it.
func startReplica(t *testing.T, of *server) *server {
	t.Helper()
	require.NoError(t, of.client().ConfigSet(t.Context(), "repl-diskless-sync-delay", "0").Err())
	r := startServer(t, append([]string{"--replicaof", "127.0.0.1 " + strconv.Itoa(of.port)}, durable...)...)
	require.NoError(t, of.client().Set(t.Context(), "in step", 1, 0).Err())
	client := r.client()
	eventually(t, "the replica is in step", func() bool { return client.Exists(t.Context(), "in step").Val() == 1 })
	return r
}

// requireReplicated waits until a record has come to the store's server.
func requireReplicated(t *testing.T, s *redisstore.Store, id string) {
	t.Helper()
	eventually(t, "the record is replicated", func() bool {
		seen, err := s.Seen(t.Context(), id)
		return err == nil && seen
	})
}

// What the documentation says of a failover: a write that the replica has not got is lost, however well the master had kept
// it, and its message runs again; a claim too, and then two are at work.
func TestFailoverLosesTheLastWrites(t *testing.T) {
	t.Parallel()
	master := startServer(t, durable...)
	replica := startReplica(t, master)
	cfg := redisstore.Config{Consumer: "c"}
	before, after := newStore(t, master.client(), cfg), newStore(t, replica.client(), cfg)
	runs := map[string]int{}
	deliver := func(s *redisstore.Store, id string) error {
		return txidem.WrapClaim(s, func(id string) string { return id }, func(context.Context, string) error {
			runs[id]++
			return nil
		})(t.Context(), id)
	}
	require.NoError(t, deliver(before, "early"))
	requireReplicated(t, after, "early")

	require.NoError(t, replica.client().ReplicaOf(t.Context(), "127.0.0.1", "1").Err(), "the network between them breaks")
	require.NoError(t, deliver(before, "late"), "the master acknowledges it")
	mine, err := before.Claim(t.Context(), "at work")
	require.NoError(t, err)
	require.True(t, mine)
	master.kill()
	require.NoError(t, replica.client().ReplicaOf(t.Context(), "NO", "ONE").Err())

	require.NoError(t, deliver(after, "early"))
	require.NoError(t, deliver(after, "late"))
	require.NoError(t, deliver(after, "at work"))
	require.Equal(t, map[string]int{"early": 1, "late": 2, "at work": 1}, runs)
}

// Through Sentinel a store goes on with the next master.
func TestSentinel(t *testing.T) {
	t.Parallel()
	master := startServer(t, durable...)
	replica := startReplica(t, master)
	client := open(t, &redis.UniversalOptions{Addrs: []string{startSentinel(t, master).addr()}, MasterName: "shop"})
	s := newStore(t, client, redisstore.Config{})
	require.NoError(t, s.Check(t.Context()))
	require.NoError(t, s.Remember(t.Context(), "m"))
	requireReplicated(t, newStore(t, replica.client(), redisstore.Config{}), "m")

	master.kill()
	eventually(t, "the next master takes claims", func() bool {
		mine, err := s.Claim(t.Context(), "n")
		return err == nil && mine
	})
	seen, err := s.Seen(t.Context(), "m")
	require.NoError(t, err)
	require.True(t, seen)
	require.Contains(t, replica.client().Info(t.Context(), "replication").Val(), "role:master")
}

// startSentinel starts a Sentinel that watches the master as "shop".
func startSentinel(t *testing.T, master *server) *server {
	t.Helper()
	file := filepath.Join(t.TempDir(), "sentinel.conf") // which it writes to
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "sentinel monitor shop 127.0.0.1 %d 1\n"+
		"sentinel down-after-milliseconds shop 200\nsentinel failover-timeout shop 2000\n", master.port), 0o600))
	sentinel := startServer(t, file, "--sentinel")
	client := redis.NewSentinelClient(&redis.Options{Addr: sentinel.addr()})
	defer client.Close() //nolint:errcheck // it has only read
	eventually(t, "Sentinel knows the replica", func() bool {
		replicas, err := client.Replicas(t.Context(), "shop").Result()
		return err == nil && len(replicas) == 1
	})
	return sentinel
}

// In a Cluster each message is on the server of its key.
func TestCluster(t *testing.T) {
	t.Parallel()
	first := startServer(t, "--cluster-enabled", "yes")
	second := startServer(t, "--cluster-enabled", "yes", "--save", "")
	require.NoError(t, first.client().ClusterAddSlotsRange(t.Context(), 0, 8191).Err())
	require.NoError(t, second.client().ClusterAddSlotsRange(t.Context(), 8192, 16383).Err())
	require.NoError(t, first.client().ClusterMeet(t.Context(), "127.0.0.1", strconv.Itoa(second.port)).Err())
	for _, s := range []*server{first, second} {
		node := s.client()
		eventually(t, "the Cluster is complete", func() bool {
			info := node.ClusterInfo(t.Context()).Val()
			return strings.Contains(info, "cluster_state:ok") && strings.Contains(info, "cluster_slots_ok:16384")
		})
	}
	client := open(t, &redis.UniversalOptions{Addrs: []string{first.addr(), second.addr()}})
	txidemtest.TestStore(t, func(t *testing.T) txidem.Store { return newStore(t, client, redisstore.Config{}) })
	require.Positive(t, first.client().DBSize(t.Context()).Val())
	require.Positive(t, second.client().DBSize(t.Context()).Val())
	err := newStore(t, client, redisstore.Config{}).Check(t.Context())
	require.ErrorContains(t, err, second.addr()+": neither appendonly nor save", "the one server that keeps nothing")
	require.NotContains(t, err.Error(), first.addr())
}
