package watermill

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/child"
	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

// Workers are killed with SIGKILL, and handlers outlast the ack deadline: each message charges once and has one receipt,
// and none is delivered again without a wait.
func TestKilledWorkers(t *testing.T) {
	t.Parallel()
	messages, copies, kills := need.Size(420, 1400), need.Size(180, 600), need.Size(6, 24) // 30 % are duplicates
	db := testdb.New(t)
	pool := db.Pool(t, func(c *pgxpool.Config) { c.MaxConns = connections })
	publish(t, pool, messages, copies)
	child.KillWorkers(t, 3, kills, 1500*time.Millisecond, envDSN+"="+db.DSN())
	before := count(t, pool, `SELECT count(*) FROM charges`)
	finish(t, pool, messages)

	t.Logf("%d kills, after which %d charges were left; %d deliveries, %d failed, %d of them past the ack deadline", kills,
		messages-before, count(t, pool, `SELECT count(*) FROM deliveries`),
		count(t, pool, `SELECT count(*) FROM deliveries WHERE failed`),
		count(t, pool, `SELECT count(*) FROM deliveries WHERE failed AND ended`))
	for what, query := range map[string]string{
		"charges":            `SELECT count(*) FROM charges`,
		"messages charged":   `SELECT count(DISTINCT message) FROM charges`,
		"receipts sent":      `SELECT count(*) FROM watermill_receipts`,
		"receipts printed":   `SELECT count(*) FROM receipts`,
		"charges on receipt": `SELECT count(DISTINCT charge) FROM receipts`,
	} {
		require.Equal(t, messages+topics, count(t, pool, query), what)
	}
	require.Zero(t, count(t, pool, `SELECT count(*) FROM deliveries WHERE failed AND NOT ended AND took < '500 ms'`),
		"deliveries that failed and came back at once")
	require.NotZero(t, count(t, pool, `SELECT count(*) FROM deliveries WHERE failed AND NOT ended`), "no handler failed")
	require.NotZero(t, count(t, pool, `SELECT count(*) FROM deliveries WHERE failed AND ended`), "no handler was too slow")
}

// publish puts the messages and their copies into the topics, and a last one into each.
func publish(t *testing.T, pool *pgxpool.Pool, messages, copies int) {
	t.Helper()
	publisher, err := newPublisher(pool)
	require.NoError(t, err)
	byTopic := make([][]*message.Message, topics)
	add := func(n int, id string) {
		byTopic[n%topics] = append(byTopic[n%topics], message.NewMessage(id, []byte(`{}`)))
	}
	for n := range messages {
		add(n, fmt.Sprint(n))
		if n < copies/2 {
			add(n, fmt.Sprint(n)) // right behind
		}
	}
	for n := range copies / 2 {
		add(n+1, fmt.Sprint(n+copies/2)) // late, and in another topic
	}
	for n := range topics {
		add(n, fmt.Sprint(messages+n))
		require.NoError(t, publisher.Publish(topic(n), byTopic[n]...))
	}
}

// finish works until the last message of each topic is charged, and all receipts are printed.
func finish(t *testing.T, pool *pgxpool.Pool, messages int) {
	t.Helper()
	router, err := newRouter(pool)
	require.NoError(t, err)
	ended := make(chan error, 1)
	go func() { ended <- router.Run(context.Background()) }() // it ends with Close
	await.Until(t, "a charge and a receipt of each message", func() bool {
		return count(t, pool, fmt.Sprint(`SELECT count(*) FROM charges WHERE message::int >= `, messages)) == topics &&
			count(t, pool, `SELECT count(*) FROM watermill_receipts`) == count(t, pool, `SELECT count(*) FROM receipts`)
	})
	require.NoError(t, router.Close())
	require.NoError(t, <-ended)
}
