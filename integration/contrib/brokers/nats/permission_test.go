package test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/natsserver"
)

// restricted returns a queue and a connection with the README's permissions, except those with the given prefixes.
func restricted(t *testing.T, without ...string) (*queue, jetstream.JetStream) {
	t.Helper()
	removed := func(subject string) bool {
		return slices.ContainsFunc(without, func(prefix string) bool { return strings.HasPrefix(subject, prefix) })
	}
	user := natsserver.User{
		Name: "worker",
		Publish: slices.DeleteFunc([]string{
			"$JS.API.CONSUMER.INFO.CHARGES.ledger", "$JS.API.CONSUMER.MSG.NEXT.CHARGES.ledger", "$JS.API.STREAM.NAMES",
			"$JS.ACK.CHARGES.ledger.>", "$JS.ACK.*.*.CHARGES.ledger.>", "dead.charges",
			"$JS.API.STREAM.INFO.CHARGES", "$JS.API.STREAM.INFO.DEAD", "$JS.API.CONSUMER.LIST.DEAD",
		}, removed),
		Subscribe: slices.DeleteFunc([]string{"_INBOX.>", "unused"}, removed),
	}
	q := newQueue(t, jetstream.ConsumerConfig{}, user)
	return q, q.connect(user.Login())
}

func TestOptionalPermissions(t *testing.T) {
	t.Parallel()
	for name, without := range map[string][]string{
		"all":           nil,
		"minimal":       {"$JS.API.STREAM.INFO", "$JS.API.CONSUMER.LIST"},
		"source":        {"$JS.API.STREAM.INFO.CHARGES"},
		"consumer list": {"$JS.API.CONSUMER.LIST"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q, js := restricted(t, without...)
			q.replaceDead(jetstream.StreamConfig{Retention: jetstream.InterestPolicy})
			_, err := q.js.CreateConsumer(t.Context(), "DEAD", jetstream.ConsumerConfig{Durable: "reader"})
			require.NoError(t, err)
			q.publish("bad")
			q.publish("good")
			w := q.work(js, refuseBad)
			q.settled()
			require.Len(t, q.letters(), 1)
			require.Equal(t, len(without), strings.Count(w.logged(), "Permissions Violation"))
		})
	}
}

func TestRequiredPermissions(t *testing.T) {
	t.Parallel()
	for _, subject := range []string{
		"$JS.API.CONSUMER.INFO", "$JS.API.CONSUMER.MSG.NEXT", "$JS.API.STREAM.NAMES", "$JS.ACK", "_INBOX",
	} {
		t.Run(subject, func(t *testing.T) {
			t.Parallel()
			q, js := restricted(t, subject)
			q.publish("{}")
			err := q.work(js, accept).result()
			require.ErrorIs(t, err, nats.ErrPermissionViolation)
			require.ErrorContains(t, err, subject)
		})
	}
}

func TestDeadLetterDenied(t *testing.T) {
	t.Parallel()
	q, js := restricted(t, "dead.")
	q.publish("bad")
	w := q.work(js, refuseBad)
	w.awaitLog(`Permissions Violation for Publish to \"dead.charges\"`)
	q.publish("good")
	q.awaitHeld(1)
	require.Equal(t, 2, q.deliveries())
}

// The application shares the connection, and its own violations must not stop the consumer.
func TestUnrelatedViolation(t *testing.T) {
	t.Parallel()
	q, js := restricted(t)
	for range 3 {
		q.publish("{}")
	}
	w := q.work(js, func(context.Context, jetstream.Msg) error {
		return errors.Join(js.Conn().Publish("$JS.API.CONSUMER.MSG.NEXT.CHARGES.ledger2", nil), js.Conn().Flush())
	})
	q.settled()
	require.ErrorIs(t, js.Conn().LastError(), nats.ErrPermissionViolation)
	require.Empty(t, w.ended)
}

func TestOldLetterLookupDenied(t *testing.T) {
	t.Parallel()
	q, js := restricted(t)
	q.publishWith("{}", withID("c-7"))
	q.publishWith("{}", q.oldLetter(1))
	q.publishWith("{}", q.oldLetter(2))
	w := q.work(js, accept)
	q.settled()
	require.Regexp(t, "original Nats-Msg-Id.*STREAM.MSG.GET.CHARGES", w.logged())
}
