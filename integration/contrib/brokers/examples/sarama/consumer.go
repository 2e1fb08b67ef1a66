// Package consumer shows how to consume Kafka with sarama and txidem.Settle. Copy this file into your program.
//
//	handle := txidem.Wrap(guard, messageID, charge) // both take a *sarama.ConsumerMessage
//	client, err := sarama.NewClient(brokers, consumer.NewConfig())
//	...
//	c := consumer.Consumer{Group: "ledger", Topic: "charges", DeadLetter: "charges.dead", GiveUpAfter: 10, Handle: handle}
//	err = c.Run(ctx, client)
//
// Partitions are consumed concurrently, so give the pool a connection for each. A failing message blocks its partition, which
// keeps the order. Unlike contrib/kafka, this code does not recover panics or check the topics' settings, and it retries a
// system failure forever even if only one message causes it. Stop it before you re-create its topic.
package consumer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/IBM/sarama"

	"github.com/txidem/txidem-go/txidem"
)

// handlerTimeout is below Consumer.Group.Rebalance.Timeout, because a rebalance waits for running handlers. Keep it above the
// Guard's InFlightWait.
const handlerTimeout = 45 * time.Second

// NewConfig returns the settings that Consumer relies on. Add your own TLS and SASL settings.
func NewConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Metadata.AllowAutoTopicCreation = false        // a misspelt topic is an error
	config.Consumer.IsolationLevel = sarama.ReadCommitted // an aborted message would use up the id of the committed one
	config.Consumer.Offsets.Initial = sarama.OffsetOldest // the default skips what a new group has not seen
	config.Consumer.Return.Errors = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.MaxMessageBytes = 64 << 20 // leave the limit to the dead-letter topic
	return config
}

// Consumer processes one topic.
type Consumer struct {
	Group string
	Topic string

	// DeadLetter is another topic, with cleanup.policy=delete and a max.message.bytes 2 kB above the largest message.
	DeadLetter string

	// GiveUpAfter is the number of failed attempts after which a message is dead-lettered. Zero means never.
	GiveUpAfter int

	// Handle must not modify the message, which is also used for retries and the dead letter.
	Handle func(context.Context, *sarama.ConsumerMessage) error
}

// Run consumes until ctx ends, and then returns nil. Restart the program after an error: nothing is lost.
func (c Consumer) Run(ctx context.Context, client sarama.Client) (err error) {
	for _, topic := range []string{c.Topic, c.DeadLetter} {
		if _, err := client.Partitions(topic); err != nil {
			return fmt.Errorf("look up topic %q: %w", topic, err)
		}
	}
	producer, err := sarama.NewSyncProducerFromClient(client)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, producer.Close()) }()
	group, err := sarama.NewConsumerGroupFromClient(c.Group, client)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, group.Close()) }()
	go func() {
		for err := range group.Errors() {
			slog.Warn("Kafka error", "error", err)
		}
	}()

	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	for running.Err() == nil { // Consume returns at each rebalance
		if err := group.Consume(running, []string{c.Topic}, groupHandler{c, producer, stop}); err != nil {
			stop(err)
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	return context.Cause(running)
}

// groupHandler implements sarama.ConsumerGroupHandler.
type groupHandler struct {
	Consumer
	producer sarama.SyncProducer
	stop     context.CancelCauseFunc
}

func (groupHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (groupHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h groupHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	ctx := session.Context()
	for {
		select {
		case <-ctx.Done():
			return nil
		case m, open := <-claim.Messages():
			if !open || !h.settle(ctx, m) {
				return nil // marking a later message would commit this one too
			}
			session.MarkMessage(m, "")
		}
	}
}

// settle retries m until it is processed or dead-lettered. It returns false if ctx ends first.
func (h groupHandler) settle(ctx context.Context, m *sarama.ConsumerMessage) bool {
	for attempt := 1; ctx.Err() == nil; {
		err := h.handle(ctx, m)
		s := txidem.Settle(err, attempt)
		switch {
		case s.Action == txidem.Ack:
			return true
		case s.InFlight:
			// A duplicate is being processed elsewhere. Wait for its outcome.
		case s.System:
			// Not the message's fault, so the attempt does not count. sarama stops fetching once its buffer is full.
			logger(m).Error("system failure; partition paused", "error", err)
		case s.Action == txidem.Park, attempt == h.GiveUpAfter:
			stored := h.deadLetter(ctx, m, err)
			if errors.Is(err, txidem.ErrMisuse) {
				h.stop(err) // a bug in the handler, which would dead-letter the whole topic
			}
			return stored
		default:
			logger(m).Warn("message failed; retrying", "error", err, "attempt", attempt)
			attempt++
		}
		sleep(ctx, s.After)
	}
	return false
}

// handle lets the attempt finish during a shutdown or rebalance, so that neither counts as a failure.
func (h groupHandler) handle(ctx context.Context, m *sarama.ConsumerMessage) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), handlerTimeout)
	defer cancel()
	return h.Handle(ctx, m)
}

// deadLetter retries until the broker has stored the dead letter. It returns false if ctx ends first.
func (h groupHandler) deadLetter(ctx context.Context, m *sarama.ConsumerMessage, cause error) bool {
	for failures := 1; ; failures++ {
		_, _, err := h.producer.SendMessage(h.letter(m, cause))
		if err == nil {
			logger(m).Error("message dead-lettered", "error", cause)
			return true
		}
		logger(m).Error("dead letter not stored; retrying", "error", err)
		if !sleep(ctx, txidem.Backoff{}.Delay(failures)) {
			return false
		}
	}
}

func (h groupHandler) letter(m *sarama.ConsumerMessage, cause error) *sarama.ProducerMessage {
	const reason = "Txidem-Error"
	letter := &sarama.ProducerMessage{Topic: h.DeadLetter, Key: sarama.ByteEncoder(m.Key), Value: sarama.ByteEncoder(m.Value)}
	for _, header := range m.Headers {
		if string(header.Key) != reason {
			letter.Headers = append(letter.Headers, *header)
		}
	}
	letter.Headers = append(letter.Headers, sarama.RecordHeader{Key: []byte(reason), Value: fmt.Appendf(nil, "%.400s", cause)})
	return letter
}

func logger(m *sarama.ConsumerMessage) *slog.Logger {
	return slog.With("topic", m.Topic, "partition", m.Partition, "offset", m.Offset)
}

// sleep returns false when ctx has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
