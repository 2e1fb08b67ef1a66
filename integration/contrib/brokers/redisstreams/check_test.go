package test

import (
	"bytes"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
)

// Settings that would lose messages, or hold them up, are refused before the first message, with what to do about it.
func TestSettingsAreChecked(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	require.NoError(t, q.client.Set(t.Context(), "text", "", 0).Err())
	for want, change := range map[string]func(*redistx.Config){
		"Stream is empty":                func(c *redistx.Config) { c.Stream = "" },
		"Group is empty":                 func(c *redistx.Config) { c.Group = "" },
		`DeadLetter is ""`:               func(c *redistx.Config) { c.DeadLetter = "" },
		`DeadLetter is "charges"`:        func(c *redistx.Config) { c.DeadLetter = "charges" },
		"DeadLetter text is a string":    func(c *redistx.Config) { c.DeadLetter = "text" },
		"XGROUP CREATE charges other 0":  func(c *redistx.Config) { c.Group = "other" },
		"XGROUP CREATE nowhere ledger 0": func(c *redistx.Config) { c.Stream = "nowhere" },
		"MinIdle is 100ms":               func(c *redistx.Config) { c.MinIdle = 100 * time.Millisecond },
		"Concurrency is negative":        func(c *redistx.Config) { c.Concurrency = -1 },
		"Timeout is negative":            func(c *redistx.Config) { c.Timeout = -1 },
		"GiveUpAfter is negative":        func(c *redistx.Config) { c.GiveUpAfter = -1 },
		"check the groups of stream t":   func(c *redistx.Config) { c.Stream = "text" },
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

func TestCleanStartLogsAndCreatesNothing(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	q.publish("{}")
	var log bytes.Buffer
	require.NoError(t, start(t, q.client, config(redistx.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))})))
	require.Empty(t, log.String())
	require.EqualValues(t, 1, q.do("DBSIZE"))
}

func TestReplica(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	master := redisserver.StartPlain(t, "--repl-diskless-sync", "yes", "--repl-diskless-sync-delay", "3600")
	q.do("REPLICAOF", "127.0.0.1", master.Port())
	require.ErrorContains(t, start(t, q.client, config(redistx.Config{})), "connect to the master")
}
