package test

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
	"github.com/txidem/txidem-go/txidem"
)

// What would lose messages, or hold them up, is refused before the first message, with what to do about it.
func TestSettingsAreChecked(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	handle, _ := script(nil)
	recovering := func() (*amqp.Connection, error) {
		return amqp.DialConfig(q.server.URL(), amqp.Config{Recovery: &amqp.Recovery{}})
	}
	closed := func() (*amqp.Connection, error) { return amqp.Dial(q.server.URL() + "/missing") }
	_, err := q.channel.QueueDeclare(q.name+".taken.txidem.5s", true, false, false, false, nil)
	require.NoError(t, err)
	q.declare(q.name + ".taken")

	for want, c := range map[string]struct {
		dial  func() (*amqp.Connection, error)
		queue string
		cfg   rabbitmqtx.Config
	}{
		"DeadLetter is empty":            {cfg: rabbitmqtx.Config{}},
		"DeadLetter is the source queue": {cfg: rabbitmqtx.Config{DeadLetter: q.name}},
		"DeadLetter is a delay queue":    {cfg: rabbitmqtx.Config{DeadLetter: q.name + ".txidem.60s"}},
		"at most 24 hours":               {cfg: rabbitmqtx.Config{DeadLetter: q.dead(), Backoff: txidem.Backoff{Max: 25 * time.Hour}}},
		"Concurrency":                    {cfg: rabbitmqtx.Config{DeadLetter: q.dead(), Concurrency: -1}},
		"Timeout":                        {cfg: rabbitmqtx.Config{DeadLetter: q.dead(), Timeout: -1}},
		"GiveUpAfter":                    {cfg: rabbitmqtx.Config{DeadLetter: q.dead(), GiveUpAfter: -1}},
		`queue "nowhere" exists`:         {cfg: rabbitmqtx.Config{DeadLetter: "nowhere"}},
		`queue "missing" exists`:         {queue: "missing", cfg: rabbitmqtx.Config{DeadLetter: q.dead()}},
		"taken.txidem.5s":                {queue: q.name + ".taken", cfg: rabbitmqtx.Config{DeadLetter: q.dead()}},
		"Recovery is set":                {dial: recovering, cfg: rabbitmqtx.Config{DeadLetter: q.dead()}},
		"connect to the broker":          {dial: closed, cfg: rabbitmqtx.Config{DeadLetter: q.dead()}},
	} {
		if c.dial == nil {
			c.dial = q.server.Dial
		}
		if c.queue == "" {
			c.queue = q.name
		}
		err := rabbitmqtx.Consume(t.Context(), c.dial, c.queue, handle, &c.cfg)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "\n")
	}
}
