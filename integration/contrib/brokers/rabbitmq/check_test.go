package test

import (
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	rabbitmqtx "github.com/txidem/txidem-go/contrib/rabbitmq"
)

// What would lose messages, or hold them up, is refused before the first message, with what to do about it.
func testSettingsAreChecked(q *queue) {
	q.t.Helper()
	handle, _ := script(nil)
	recovering := func() (*amqp.Connection, error) {
		return amqp.DialConfig(q.server.URL(), amqp.Config{Recovery: &amqp.Recovery{}})
	}
	closed := func() (*amqp.Connection, error) { return amqp.Dial("amqp://127.0.0.1:1") }
	_, err := q.channel.QueueDeclare(q.name+".taken.txidem.5s", true, false, false, false, nil)
	require.NoError(q.t, err)
	q.declare(q.name + ".taken")

	for want, c := range map[string]struct {
		dial  func() (*amqp.Connection, error)
		queue string
		cfg   rabbitmqtx.Config
	}{
		"DeadLetter is empty":              {cfg: rabbitmqtx.Config{}},
		"DeadLetter is the queue":          {cfg: rabbitmqtx.Config{DeadLetter: q.name}},
		"Concurrency":                      {cfg: rabbitmqtx.Config{DeadLetter: q.dead(), Concurrency: -1}},
		"Timeout":                          {cfg: rabbitmqtx.Config{DeadLetter: q.dead(), Timeout: -1}},
		"GiveUpAfter":                      {cfg: rabbitmqtx.Config{DeadLetter: q.dead(), GiveUpAfter: -1}},
		`"nowhere", which has to be there`: {cfg: rabbitmqtx.Config{DeadLetter: "nowhere"}},
		`"missing", which has to be there`: {queue: "missing", cfg: rabbitmqtx.Config{DeadLetter: q.dead()}},
		"taken.txidem.5s":                  {queue: q.name + ".taken", cfg: rabbitmqtx.Config{DeadLetter: q.dead()}},
		"leave it out":                     {dial: recovering, cfg: rabbitmqtx.Config{DeadLetter: q.dead()}},
		"connect to the broker":            {dial: closed, cfg: rabbitmqtx.Config{DeadLetter: q.dead()}},
	} {
		if c.dial == nil {
			c.dial = q.server.Dial
		}
		if c.queue == "" {
			c.queue = q.name
		}
		err := rabbitmqtx.Consume(q.t.Context(), c.dial, c.queue, handle, &c.cfg)
		require.ErrorContains(q.t, err, want)
		require.NotContains(q.t, err.Error(), "\n")
	}
}
