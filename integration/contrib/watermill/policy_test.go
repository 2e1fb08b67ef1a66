package watermill

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

// letters is a poison topic.
type letters chan *message.Message

func (letters) Close() error { return nil }

func (l letters) Publish(_ string, messages ...*message.Message) error {
	l <- messages[0]
	return nil
}

func TestBadReleaseKeepsTheTopic(t *testing.T) {
	t.Parallel()
	var fixed, repeated atomic.Bool
	var seen sync.Map
	dead := make(letters, 20)
	s := open(t, func(_ context.Context, msg *message.Message) error {
		if fixed.Load() {
			return nil
		}
		if _, again := seen.LoadOrStore(msg.UUID, true); again {
			repeated.Store(true)
		}
		return txidem.ErrTxControl
	}, dead)
	for i := range 20 {
		s.publish(fmt.Sprint(i))
	}
	await.Until(t, "a probe or an empty topic", func() bool { return repeated.Load() || len(dead) == 20 })
	require.LessOrEqual(t, len(dead), 3, "dead letters")
	fixed.Store(true)
	await.Until(t, "the rest", func() bool { return len(dead)+count(t, s.pool, `SELECT count(*) FROM charges`) == 20 })
	require.LessOrEqual(t, len(dead), 10, "dead letters")
	require.Len(t, s.deliveries, 20, "holding a message spends no delivery")
}

func TestPoisonRunIsDeadLettered(t *testing.T) {
	t.Parallel()
	var failures atomic.Int32
	dead := make(letters, 20)
	s := open(t, func(_ context.Context, msg *message.Message) error {
		if msg.UUID == "healthy" {
			return nil
		}
		failures.Add(1)
		return txidem.ErrTxControl
	}, dead)
	for i := range 20 {
		s.publish(fmt.Sprint(i))
		s.next()
	}
	await.Until(t, "a probe", func() bool { return failures.Load() > 20 })
	s.publish("healthy")
	s.requireCharges(1)
	await.Until(t, "all dead letters", func() bool { return len(dead) == 20 })
}

func TestDeadLetterIsTheOriginal(t *testing.T) {
	t.Parallel()
	dead := make(letters, 1)
	s := open(t, func(_ context.Context, msg *message.Message) error {
		copy(msg.Payload, "modified")
		msg.Metadata.Set("tenant", "modified")
		return txidem.ErrTxControl
	}, dead)
	msg := message.NewMessage("a", []byte("original"))
	msg.Metadata.Set("tenant", "original")
	require.NoError(t, s.channel.Publish(charges, msg))
	letter := await.Receive(t, "a dead letter", dead)
	require.Equal(t, "original", string(letter.Payload))
	require.Equal(t, "original", letter.Metadata.Get("tenant"))
}
