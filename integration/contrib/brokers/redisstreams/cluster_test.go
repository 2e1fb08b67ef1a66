package test

import (
	"context"
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/background"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/flaky"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
)

func TestCluster(t *testing.T) {
	t.Parallel()
	nodes := redisserver.StartCluster(t, 3)
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{nodes[0].Addr()}})
	t.Cleanup(func() { _ = client.Close() })
	master, err := client.MasterForKey(t.Context(), "charges")
	require.NoError(t, err)
	index := slices.IndexFunc(nodes, func(node *redisserver.Server) bool { return node.Addr() == master.Options().Addr })
	on := func(i int) *queue { return &queue{t: t, server: nodes[i%3], client: nodes[i%3].Client()} }
	owner, next, unrelated := on(index), on(index+1), on(index+2)
	owner.createGroup()
	cfg := config(redistx.Config{})
	require.ErrorContains(t, start(t, client, cfg), "the same {tag}")
	cfg.DeadLetter = "{charges}:dead"

	unrelated.do("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
	for range 6 {
		owner.publish("{}")
		owner.do("CONFIG", "SET", "maxmemory-policy", "allkeys-random")
		require.ErrorContains(t, start(t, client, cfg), "allkeys-random", "the stream's node is checked")
		owner.do("CONFIG", "SET", "maxmemory-policy", "noeviction")
		require.NoError(t, start(t, client, cfg), "other nodes do not matter")
	}

	for i := range nodes {
		on(i).restricted("~{charges}:dead +cluster|slots +command +asking")
	}
	user := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{nodes[0].Addr()}, Username: "app", Password: "secret"})
	t.Cleanup(func() { _ = user.Close() })
	var retried flaky.Handler[redis.XMessage]
	stop := background.Run(t, func(ctx context.Context) error {
		return redistx.Consume(ctx, user, func(ctx context.Context, msg redis.XMessage) error {
			if msg.Values["data"] == "poison" {
				return refuse(ctx, msg)
			}
			return retried.Handle(ctx, msg)
		}, cfg)
	})
	owner.publish("{}")
	owner.publish("poison")
	await.Until(t, "a dead letter", func() bool { return owner.do("XLEN", cfg.DeadLetter) == int64(1) })
	owner.migrate(next, "charges", cfg.DeadLetter)
	next.publish("poison")
	next.settled()
	require.NoError(t, stop())
	require.True(t, retried.Succeeded())
	require.EqualValues(t, 2, next.do("XLEN", cfg.DeadLetter))
}

// migrate moves a slot and its keys to another node, as resharding does.
func (q *queue) migrate(to *queue, keys ...any) {
	q.t.Helper()
	slot, target := q.do("CLUSTER", "KEYSLOT", keys[0]), to.do("CLUSTER", "MYID")
	to.do("CLUSTER", "SETSLOT", slot, "IMPORTING", q.do("CLUSTER", "MYID"))
	q.do("CLUSTER", "SETSLOT", slot, "MIGRATING", target)
	q.do(append([]any{"MIGRATE", "127.0.0.1", to.server.Port(), "", 0, await.Limit.Milliseconds(), "KEYS"}, keys...)...)
	to.do("CLUSTER", "SETSLOT", slot, "NODE", target)
	q.do("CLUSTER", "SETSLOT", slot, "NODE", target)
}
