package watermill

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/message/router/middleware"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	watermilltx "github.com/txidem/txidem-go/contrib/watermill"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/txidem"
)

// direct calls the middleware without a router.
type direct struct {
	handle message.HandlerFunc
	dead   letters
	health txidem.Health
	log    strings.Builder
}

func newDirect(t *testing.T, handle message.NoPublishHandlerFunc) *direct {
	t.Helper()
	d := &direct{dead: make(letters, 100)}
	settle, err := watermilltx.SettleWith(d.dead, poison, &watermilltx.Config{
		Backoff: txidem.Backoff{Max: time.Minute}, Observer: &d.health, Logger: slog.New(slog.NewTextHandler(&d.log, nil)),
	})
	require.NoError(t, err)
	d.handle = settle(func(msg *message.Message) ([]*message.Message, error) { return nil, handle(msg) })
	return d
}

// deliver handles a message with an ack deadline of a minute.
func (d *direct) deliver(uuid, body string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	_, err := d.handle(message.NewMessageWithContext(ctx, uuid, []byte(body)))
	return err
}

func TestPauseOutlastsTheAckDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		result := txidem.Unavailable(io.EOF)
		d := newDirect(t, func(*message.Message) error { return result })
		for range 3 {
			require.ErrorIs(t, d.deliver("a", ""), io.EOF)
			require.ErrorIs(t, d.health.Err(), io.EOF)
		}
		_, err := d.handle(message.NewMessage("a", nil))
		require.ErrorIs(t, err, io.EOF, "a message whose context never ends is not held")
		result = nil
		require.NoError(t, d.deliver("a", ""))
		require.NoError(t, d.health.Err())
		require.Equal(t, 1, strings.Count(d.log.String(), "consumer paused"))
	})
}

func TestBackoffGrows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := newDirect(t, func(*message.Message) error { return io.EOF })
		for n := range 5 {
			start := time.Now()
			require.ErrorIs(t, d.deliver("a", ""), io.EOF)
			require.WithinRange(t, time.Now(), start.Add(least<<n), start.Add(time.Second<<n))
		}
	})
}

func TestPermanentAndPartlyCommittedMessagesAreNeverNacked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, err := range []error{txidem.Permanent(io.EOF), handlertx.ErrEnded} {
			d := newDirect(t, func(*message.Message) error { return err })
			for i := range 20 {
				require.NoError(t, d.deliver(fmt.Sprint(i), ""))
			}
			require.Len(t, d.dead, 20)
		}
	})
}

// Watermill's SQL subscriber delivers in order, and takes a held message back at each ack deadline.
func TestRouterPausesOneHandlerAndCloses(t *testing.T) {
	t.Parallel()
	pool := testdb.New(t).Pool(t)
	subscriber, err := newSubscriber(pool)
	require.NoError(t, err)
	publisher, err := newPublisher(pool)
	require.NoError(t, err)
	var health txidem.Health
	dead, handled := make(letters, 20), make(letters, 20)
	settle, err := watermilltx.SettleWith(dead, poison, &watermilltx.Config{Health: &health})
	require.NoError(t, err)
	router := message.NewDefaultRouter(nil)
	router.AddMiddleware(settle)
	router.AddConsumerHandler("broken", charges, subscriber, func(*message.Message) error { return txidem.ErrTxControl })
	router.AddConsumerHandler("working", receipts, subscriber, func(m *message.Message) error { return handled.Publish("", m) })
	ended := make(chan error, 1)
	go func() { ended <- router.Run(t.Context()) }()
	await.Receive(t, "the router", router.Running())

	for i := range 4 {
		require.NoError(t, publisher.Publish(receipts, message.NewMessage(fmt.Sprint(i), []byte("{}"))))
		await.Receive(t, "a success of the other handler", handled)
		require.NoError(t, publisher.Publish(charges, message.NewMessage(fmt.Sprint(i), []byte("{}"))))
	}
	await.Until(t, "a pause", func() bool { return health.Err() != nil })
	require.ErrorContains(t, health.Err(), "charges/broken")
	require.NoError(t, router.Close())
	require.NoError(t, <-ended)
	require.Len(t, dead, 3)
}

type foreign struct{ ID string }

func (f *foreign) ReadHeaders(h txidem.Headers) { f.ID += h.Get("Message-Id") }

func TestMessagesWithoutUUID(t *testing.T) {
	t.Parallel()
	guard, err := txidem.New(testdb.New(t).Pool(t), &txidem.Config{Consumer: "ledger", RequireID: true})
	require.NoError(t, err)
	var handled []string
	id := func(f foreign) string { return f.ID }
	d := newDirect(t, watermilltx.JSON(txidem.Wrap(guard, id, func(_ context.Context, _ pgx.Tx, f foreign) error {
		handled = append(handled, f.ID)
		return nil
	})))
	for range 2 {
		require.NoError(t, d.deliver("", `{"id":"body"}`))
		_, err := d.handle(&message.Message{Payload: []byte("{}"), Metadata: message.Metadata{"message-id": "header"}})
		require.NoError(t, err)
	}
	require.Equal(t, []string{"body", "header"}, handled)
	for body, reason := range map[string]string{"{}": txidem.ErrInvalidID.Error(), "": "the body is empty"} {
		require.NoError(t, d.deliver("", body))
		require.Contains(t, await.Receive(t, "a dead letter", d.dead).Metadata.Get(middleware.ReasonForPoisonedKey), reason)
	}
	require.Equal(t, 1, strings.Count(d.log.String(), "has no UUID"))
}
