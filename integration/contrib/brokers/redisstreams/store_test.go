package test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/background"
	"github.com/txidem/txidem-go/integration/contrib/brokers/internal/letterbox"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func notYet(context.Context, redis.XMessage) error { return errors.New("not yet") }

// The worker holds the only copy of a failed entry, so it stores a letter before it stops.
func TestDeletedEntryIsStoredAtShutdown(t *testing.T) {
	t.Parallel()
	for name, remove := range map[string]func(*queue, *logCounter){
		"trimmed":        func(q *queue, _ *logCounter) { q.do("XTRIM", "charges", "MAXLEN", 0) },
		"stream deleted": func(q *queue, _ *logCounter) { q.do("DEL", "charges") },
		"trimmed, and Redis is down": func(q *queue, noticed *logCounter) {
			q.do("XTRIM", "charges", "MAXLEN", 0)
			noticed.await(q.t, 1)
			q.server.Kill()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q, s, noticed := newQueue(t), letterbox.New(t), &logCounter{text: "has the only copy"}
			id := q.publish("the only copy")
			handle, calls := counted(notYet)
			stop := q.consume(handle, redistx.Config{DeadLetterStore: s.Store, Logger: noticed.logger()})
			await.Until(t, "a failure", func() bool { return calls.Load() > 0 })
			remove(q, noticed)
			if err := stop(); err != nil {
				require.ErrorContains(t, err, "NOGROUP")
			}
			l := s.Only()
			require.Equal(t, id, l.Ref)
			require.Equal(t, letterbox.Fields("data", "the only copy"), l.Headers)
			require.Regexp(t, "trimmed.*not yet", l.Error)
		})
	}
}

// Nothing is left to retry, and the effect may have committed, so the log is the only trace.
func TestLostEntryIsNoLetter(t *testing.T) {
	t.Parallel()
	q, s, lost := newQueue(t), letterbox.New(t), &logCounter{text: "message lost"}
	q.publish("{}")
	q.abandonAll()
	q.do("XTRIM", "charges", "MAXLEN", 0)
	handle, calls := counted(refuse)
	q.consume(handle, redistx.Config{DeadLetterStore: s.Store, Logger: lost.logger()})
	q.settled()
	require.Equal(t, []int32{1, 0}, []int32{lost.count.Load(), calls.Load()})
	require.Empty(t, s.Letters())
}

// committing returns a handler that commits by itself, unless the data is "fine". Its next attempt finds a duplicate.
func committing(s *letterbox.Box) redistx.Handler {
	entryID := func(msg redis.XMessage) string { return msg.ID }
	return txidem.Wrap(s.Guard, entryID, func(ctx context.Context, tx pgx.Tx, msg redis.XMessage) error {
		if msg.Values["data"] == "fine" {
			return nil
		}
		_, err := tx.Conn().Exec(ctx, "COMMIT")
		return err
	})
}

// Neither the next delivery nor a retry may take the half-committed entry for a duplicate.
func TestUnstoredLetterSurvivesARestart(t *testing.T) {
	t.Parallel()
	q, s, unstored := newQueue(t), letterbox.New(t), &logCounter{text: "dead letter not stored"}
	q.publish("commits")
	q.publish("fine")
	stop := q.consume(committing(s), redistx.Config{DeadLetterStore: s.With(deadletter.Config{MaxSize: 1}), Logger: unstored.logger()})
	unstored.await(t, 1)
	require.NoError(t, stop())
	require.EqualValues(t, 1, q.group().Pending)

	q.consume(committing(s), redistx.Config{DeadLetterStore: s.Store})
	q.settled()
	s.RetryAll()
	require.Equal(t, letterbox.Fields("data", "commits"), s.Only().Headers)
	require.Equal(t, deadletter.CauseCommitted, s.Only().Cause)
}

// The stream needs no hash tag, and its user neither XADD, TYPE nor another key.
func TestStoreInACluster(t *testing.T) {
	t.Parallel()
	nodes, s := redisserver.StartCluster(t, 3), letterbox.New(t)
	for _, node := range nodes {
		(&queue{t: t, server: node}).restricted("resetkeys ~charges -xadd -type +info +pttl +cluster|slots +command +asking")
	}
	admin := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{nodes[0].Addr()}})
	user := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{nodes[0].Addr()}, Username: "app", Password: "secret"})
	t.Cleanup(func() { _, _ = admin.Close(), user.Close() })
	master, err := admin.MasterForKey(t.Context(), "charges")
	require.NoError(t, err)
	q, warnings := &queue{t: t, client: master}, &logCounter{text: "level=WARN"}
	q.do("CONFIG", "SET", "appendonly", "yes")
	q.createGroup()
	q.publish("{}")
	handle, calls := counted(refuse)
	stop := background.Run(t, func(ctx context.Context) error {
		return redistx.Consume(ctx, user, handle, config(redistx.Config{DeadLetterStore: s.Store, Logger: warnings.logger()}))
	})
	q.settled()
	s.RetryAll()
	require.NoError(t, stop())
	require.Len(t, s.Letters(), 1)
	require.Equal(t, []int32{2, 0}, []int32{calls.Load(), warnings.count.Load()})
}

func TestStoreSettingsAreChecked(t *testing.T) {
	t.Parallel()
	q, s := newQueue(t), letterbox.New(t)
	startWith := func(change func(*redistx.Config)) error {
		cfg := config(redistx.Config{DeadLetterStore: s.Store})
		change(cfg)
		return start(t, q.client, cfg)
	}
	require.ErrorContains(t, startWith(func(c *redistx.Config) { c.DeadLetterStore = nil }), "or set DeadLetterStore")
	require.ErrorIs(t, startWith(func(c *redistx.Config) { c.DeadLetter = "charges:dead" }), consume.ErrTwoDestinations)
	require.ErrorContains(t, startWith(func(c *redistx.Config) { c.Stream = strings.Repeat("\xff", 300) }), "allows 1024")
	noTable := s.With(deadletter.Config{Schema: "none"})
	require.ErrorIs(t, startWith(func(c *redistx.Config) { c.DeadLetterStore = noTable }), deadletter.ErrNoTable)
}
