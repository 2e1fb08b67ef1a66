package brokers

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	natstx "github.com/txidem/txidem-go/contrib/nats"
	"github.com/txidem/txidem-go/integration/harness/natsserver"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func TestNATS(t *testing.T) { run(t, "nats", &natsBroker{}) }

const (
	natsStream   = "CHARGES"
	natsConsumer = "suite"
	natsAudit    = "audit" // the second consumer
	natsSubject  = "charges"
	natsDead     = "dead.charges"
)

// connectNATS connects, and connects again whenever the server is back.
func connectNATS(url string) (*nats.Conn, jetstream.JetStream, error) {
	conn, err := nats.Connect(url, nats.MaxReconnects(-1), nats.ReconnectWait(50*time.Millisecond))
	if err != nil {
		return nil, nil, err
	}
	js, err := jetstream.New(conn)
	return conn, js, err
}

func consumeNATS(ctx context.Context, url string, store *deadletter.Store, handle handler) error {
	conn, js, err := connectNATS(url)
	if err != nil {
		return err
	}
	defer conn.Close()
	consumer, err := js.Consumer(ctx, natsStream, natsConsumer)
	if err != nil {
		return err
	}
	return natstx.Consume(ctx, js, consumer, natstx.JSON(handle), &natstx.Config{
		DeadLetter: unlessStored(store, natsDead), DeadLetterStore: store, Concurrency: workerConcurrency,
	})
}

type natsBroker struct {
	server *natsserver.Server
	js     jetstream.JetStream
}

func (b *natsBroker) start(t *testing.T) {
	t.Helper()
	if b.server != nil {
		b.server.Restart()
		return
	}
	b.server = natsserver.Start(t)
	conn, js, err := connectNATS(b.address())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	b.js = js
	if err := b.create(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func (b *natsBroker) create(ctx context.Context) error {
	_, err := b.js.CreateStream(ctx, jetstream.StreamConfig{Name: natsStream, Subjects: []string{natsSubject}})
	if err != nil {
		return err
	}
	_, err = b.js.CreateConsumer(ctx, natsStream, jetstream.ConsumerConfig{
		Durable: natsConsumer, AckPolicy: jetstream.AckExplicitPolicy, AckWait: ackDeadline,
	})
	return err
}

func (b *natsBroker) addDeadLetterQueue(ctx context.Context) error {
	_, err := b.js.CreateStream(ctx, jetstream.StreamConfig{Name: "DEAD", Subjects: []string{"dead.>"}})
	return err
}

func (b *natsBroker) addSubscriber(ctx context.Context) error {
	_, err := b.js.CreateConsumer(ctx, natsStream, jetstream.ConsumerConfig{Durable: natsAudit, AckPolicy: jetstream.AckNonePolicy})
	return err
}

func (b *natsBroker) kill() { b.server.Kill() }

func (b *natsBroker) address() string { return b.server.URL() }

func (b *natsBroker) publish(ctx context.Context, bodies [][]byte) error {
	for _, body := range bodies {
		if _, err := b.js.PublishAsync(natsSubject, body); err != nil {
			return err
		}
	}
	select {
	case <-b.js.PublishAsyncComplete():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (b *natsBroker) left(ctx context.Context) (int, error) {
	consumer, err := b.js.Consumer(ctx, natsStream, natsConsumer)
	if err != nil {
		return 0, err
	}
	info := consumer.CachedInfo()
	return int(info.NumPending) + info.NumAckPending, nil
}

func (b *natsBroker) parked(ctx context.Context) ([][]byte, error) {
	stream, err := b.js.Stream(ctx, "DEAD")
	if err != nil {
		return nil, err
	}
	var bodies [][]byte
	for i := range stream.CachedInfo().State.LastSeq {
		msg, err := stream.GetMsg(ctx, i+1)
		if err != nil {
			return nil, err
		}
		bodies = append(bodies, msg.Data)
	}
	return bodies, nil
}

func (b *natsBroker) subscribed(ctx context.Context) ([][]byte, error) {
	consumer, err := b.js.Consumer(ctx, natsStream, natsAudit)
	if err != nil {
		return nil, err
	}
	batch, err := consumer.Fetch(int(consumer.CachedInfo().NumPending))
	if err != nil {
		return nil, err
	}
	var bodies [][]byte
	for msg := range batch.Messages() {
		bodies = append(bodies, msg.Data())
	}
	return bodies, batch.Error()
}
