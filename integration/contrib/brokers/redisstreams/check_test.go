package test

import (
	"context"
	"errors"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/flaky"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/child"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
)

// Settings that would lose messages, or hold them up, are refused before the first message, with what to do about it.
func TestSettingsAreChecked(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	require.NoError(t, q.client.Set(t.Context(), "text", "", 0).Err())
	for want, change := range map[string]func(*redistx.Config){
		"Stream is empty":                 func(c *redistx.Config) { c.Stream = "" },
		"Group is empty":                  func(c *redistx.Config) { c.Group = "" },
		`DeadLetter is ""`:                func(c *redistx.Config) { c.DeadLetter = "" },
		`DeadLetter is "charges"`:         func(c *redistx.Config) { c.DeadLetter = "charges" },
		"DeadLetter text is a string":     func(c *redistx.Config) { c.DeadLetter = "text" },
		"XGROUP CREATE charges other 0":   func(c *redistx.Config) { c.Group = "other" },
		"XGROUP CREATE nowhere ledger 0":  func(c *redistx.Config) { c.Stream = "nowhere" },
		"MinIdle is 100ms":                func(c *redistx.Config) { c.MinIdle = 100 * time.Millisecond },
		"Concurrency is negative":         func(c *redistx.Config) { c.Concurrency = -1 },
		"Timeout is negative":             func(c *redistx.Config) { c.Timeout = -1 },
		"GiveUpAfter is negative":         func(c *redistx.Config) { c.GiveUpAfter = -1 },
		"look for the groups of stream t": func(c *redistx.Config) { c.Stream = "text" },
	} {
		cfg := config(redistx.Config{})
		change(cfg)
		err := redistx.Consume(t.Context(), q.client, refuse, cfg)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "\n")
	}
	require.ErrorContains(t, redistx.Consume(t.Context(), q.client, refuse, nil), "Stream is empty")
}

// A server that drops keys when its memory is full would drop the stream.
func TestEviction(t *testing.T) {
	t.Parallel()
	q := newQueue(t, "--maxmemory-policy", "allkeys-lru")
	require.ErrorContains(t, redistx.Consume(t.Context(), q.client, refuse, config(redistx.Config{})), "set noeviction")
}

// The README's access list is enough.
func TestAccessList(t *testing.T) {
	t.Parallel()
	readme, err := os.ReadFile("../../../../contrib/redisstreams/README.md")
	require.NoError(t, err)
	list := regexp.MustCompile(`(?s)An access list has to allow (.*?)\.\n`).FindSubmatch(readme)
	require.NotNil(t, list)
	q := newQueue(t)
	rules := []any{"ACL", "SETUSER", "ledger", "on", "nopass", "~charges*"}
	for _, command := range regexp.MustCompile("`(.*?)`").FindAllSubmatch(list[1], -1) {
		rules = append(rules, "+"+string(command[1]))
	}
	require.NoError(t, q.client.Do(t.Context(), rules...).Err())
	options := *q.client.Options()
	options.Username, options.Password = "ledger", "any"
	q.client = redis.NewClient(&options)
	t.Cleanup(func() { _ = q.client.Close() })

	q.publish("{}")
	handle, calls := counted(func(context.Context, redis.XMessage) error { return errors.New("not yet") })
	q.consume(handle, redistx.Config{GiveUpAfter: 2})
	await.Until(t, "a dead letter", func() bool { return len(q.letters()) == 1 })
	require.EqualValues(t, 2, calls.Load())
}

// In a Cluster a script reaches both streams only when they are in one slot.
func TestCluster(t *testing.T) {
	t.Parallel()
	server := redisserver.Start(t, "--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(child.FreePort()))
	q := &queue{t: t, server: server, client: server.Client()}
	require.NoError(t, q.client.ClusterAddSlotsRange(t.Context(), 0, 16383).Err())
	await.Until(t, "a Cluster", func() bool {
		info, err := q.client.ClusterInfo(t.Context()).Result()
		return err == nil && strings.Contains(info, "cluster_state:ok")
	})
	q.createGroup()
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{server.Addr()}})
	t.Cleanup(func() { _ = client.Close() })
	cfg := config(redistx.Config{})
	require.ErrorContains(t, redistx.Consume(t.Context(), client, refuse, cfg), "the same {tag}")

	cfg.DeadLetter = "{charges}:dead"
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- redistx.Consume(ctx, client, new(flaky.Handler[redis.XMessage]).Handle, cfg) }()
	q.publish("{}")
	q.settled()
	stop()
	require.NoError(t, await.Receive(t, "the end of Consume", ended))
}
