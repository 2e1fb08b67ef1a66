package test

import (
	"net"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
)

// Why the adapter refuses a connection that recovers by itself: an ack that comes after the recovery is for whatever message
// has the number now.
func TestRecoveryLosesMessages(t *testing.T) {
	t.Parallel()
	q := newQueue(t, shared.Server(t))
	q.classic()
	sockets := make(chan net.Conn, 10)
	mayDial := make(chan struct{}, 1) // holds back the recovery until another consumer has the message
	mayDial <- struct{}{}
	conn, err := amqp.DialConfig(q.server.URL(), amqp.Config{
		Dial: func(network, addr string) (net.Conn, error) {
			<-mayDial
			socket, err := amqp.DefaultDial(time.Minute)(network, addr)
			sockets <- socket
			return socket, err
		},
		Recovery: &amqp.Recovery{
			ReconnectionConfig: &amqp.ReconnectionConfig{MaxRetryCount: 10, RetryInterval: 100 * time.Millisecond},
		},
	})
	require.NoError(t, err)
	channel, err := conn.Channel()
	require.NoError(t, err)
	require.NoError(t, channel.Qos(1, 0, false))
	messages, err := channel.Consume(q.name, "", false, false, false, false, nil)
	require.NoError(t, err)

	q.publish("slow")
	slow := <-messages
	require.NoError(t, (<-sockets).Close())
	await.Until(t, "a redelivery to somebody else", func() bool {
		msg, ok, err := q.channel.Get(q.name, false)
		require.NoError(t, err)
		if ok {
			require.NoError(t, msg.Ack(false))
		}
		return ok
	})
	close(mayDial)
	q.publish("lost")
	require.Equal(t, "lost", string((<-messages).Body))
	require.NoError(t, slow.Ack(false))
	require.NoError(t, conn.Close()) // the worker dies before it has processed the second message
	await.Until(t, "no consumer", func() bool { return q.state(q.name).Consumers == 0 })
	require.Zero(t, q.state(q.name).Messages, "it would be back by now")
}
