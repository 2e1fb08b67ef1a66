package broker

import (
	"context"
	"os"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	natstx "github.com/txidem/txidem-go/contrib/nats"
	"github.com/txidem/txidem-go/examples/payments/payment"
	"github.com/txidem/txidem-go/integration/harness/natsserver"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// natsConsumer is the name of the one durable consumer of every stream.
const natsConsumer = "ledger"

func consumeNATS(ctx context.Context, q Queue, store *deadletter.Store, handle payment.Handler) error {
	conn, err := nats.Connect(q.Address)
	if err != nil {
		return err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	consumer, err := js.Consumer(ctx, q.Name, natsConsumer)
	if err != nil {
		return err
	}
	return natstx.Consume(ctx, js, consumer, natstx.JSON(handle), &natstx.Config{DeadLetterStore: store})
}

// natsBroker is a server inside this process.
type natsBroker struct {
	folder string
	server *server.Server
	conn   *nats.Conn
	js     jetstream.JetStream
}

func startNATS(context.Context) (Broker, error) {
	b := &natsBroker{}
	return b, b.start()
}

func (b *natsBroker) start() (err error) {
	if b.folder, err = newFolder(); err != nil {
		return err
	}
	if b.server, err = natsserver.Embed(b.folder, server.RANDOM_PORT); err != nil {
		return err
	}
	if b.conn, err = nats.Connect(b.Address()); err != nil {
		return err
	}
	b.js, err = jetstream.New(b.conn)
	return err
}

func (b *natsBroker) Address() string { return b.server.ClientURL() }

// Fill sends no Nats-Msg-Id, so the stream keeps every copy.
func (b *natsBroker) Fill(ctx context.Context, queue string, bodies [][]byte) error {
	_, err := b.js.CreateStream(ctx, jetstream.StreamConfig{Name: queue, Subjects: []string{queue}})
	if err != nil {
		return err
	}
	for _, body := range bodies {
		if _, err := b.js.Publish(ctx, queue, body); err != nil {
			return err
		}
	}
	_, err = b.js.CreateConsumer(ctx, queue, jetstream.ConsumerConfig{
		Durable:   natsConsumer,
		AckPolicy: jetstream.AckExplicitPolicy,
		AckWait:   2 * time.Second, // short, so that the message of a killed worker comes back soon
	})
	return err
}

func (b *natsBroker) Left(ctx context.Context, queue string) (int, error) {
	consumer, err := b.js.Consumer(ctx, queue, natsConsumer)
	if err != nil {
		return 0, err
	}
	info := consumer.CachedInfo()
	return int(info.NumPending) + info.NumAckPending, nil //nolint:gosec // as many as were published
}

func (b *natsBroker) Stop() error {
	if b.conn != nil {
		b.conn.Close()
	}
	if b.server != nil {
		b.server.Shutdown()
		b.server.WaitForShutdown()
	}
	return os.RemoveAll(b.folder)
}
