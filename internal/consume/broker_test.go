package consume

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/txidem"
)

const ackDeadline = 2 * time.Second

// broker is a queue in memory, for use with synctest's clock. Like NATS and SQS, it counts every delivery.
type broker struct {
	t     *testing.T
	ready chan *message

	mu          sync.Mutex
	acked, dead []int
	fetched     int
	events      []txidem.ConsumerEventKind
	storeErr    error
	extendErr   error
}

type handler = func(ctx context.Context, id int) error

type message struct {
	*broker
	id, deliveries int
	extended       time.Time
	handle         handler
}

func newBroker(t *testing.T, messages int) *broker {
	t.Helper()
	b := &broker{t: t, ready: make(chan *message, messages)}
	for id := range messages {
		b.ready <- &message{broker: b, id: id}
	}
	return b
}

func (b *broker) locked(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

// after lets time pass and calls check.
func (b *broker) after(d time.Duration, check func()) {
	time.Sleep(d)
	synctest.Wait()
	b.locked(check)
}

func (b *broker) ObserveConsumer(_ context.Context, e txidem.ConsumerEvent) {
	b.locked(func() { b.events = append(b.events, e.Kind) })
}

func (b *broker) consume(cfg Config, handle handler) (health *txidem.Health, stop func()) {
	cfg.Health, cfg.Observer, cfg.Logger = &txidem.Health{}, b, slog.New(slog.DiscardHandler)
	c, err := New(cfg)
	require.NoError(b.t, err)
	c.AckDeadline = ackDeadline
	ctx, cancel := context.WithCancel(b.t.Context())
	c.Start(ctx)
	var loops sync.WaitGroup
	for range c.Concurrency {
		loops.Go(func() { b.fetch(ctx, c, handle) })
	}
	stop = func() {
		cancel()
		loops.Wait()
		c.Wait()
	}
	b.t.Cleanup(stop)
	return cfg.Health, stop
}

func (b *broker) fetch(ctx context.Context, c *Consumer, handle handler) {
	for c.Admit(ctx) {
		select {
		case m := <-b.ready:
			b.locked(func() { b.fetched++ })
			m = &message{broker: b, id: m.id, deliveries: m.deliveries + 1, extended: time.Now(), handle: handle}
			c.Process(ctx, Receipt{Attempt: m.deliveries}, m)
		case <-ctx.Done():
		}
	}
}

func (m *message) Handle(ctx context.Context) error { return m.handle(ctx, m.id) }

func (m *message) Extend(context.Context) (err error) {
	if time.Since(m.extended) > ackDeadline {
		m.t.Errorf("message %d was not extended for %s", m.id, time.Since(m.extended))
	}
	m.extended = time.Now()
	m.locked(func() { err = m.extendErr })
	return err
}

func (m *message) Ack(ctx context.Context) error {
	m.locked(func() { m.acked = append(m.acked, m.id) })
	return m.Extend(ctx)
}

func (m *message) Delay(_ context.Context, v Verdict) error {
	if v.Action == Wait {
		return ErrKeep
	}
	time.AfterFunc(v.After, func() { m.ready <- m })
	return nil
}

func (m *message) DeadLetter(context.Context, string) (err error) {
	m.locked(func() {
		if err = m.storeErr; err == nil {
			m.dead = append(m.dead, m.id)
		}
	})
	return err
}

func (m *message) GiveBack(context.Context, Verdict) error {
	time.AfterFunc(time.Second, func() { m.ready <- m })
	return nil
}
