package suite

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/txidem"
)

// reasons fails in ways whose error text does not fit into a header.
func reasons(t *testing.T, b Broker) {
	t.Helper()
	w := newWorld(t, b)
	w.Publish(slices.Concat(payments(panicking, "1"), payments(exiting, "2"), payments(verbose, "3"), payments(none, "4")))
	c := w.consume(w.handle)
	w.drain()
	require.NoError(t, c.stop())
	require.ElementsMatch(t, ids(1, 4), w.deadIDs())
	for _, letter := range w.DeadLetters() {
		require.LessOrEqual(t, len(letter.Reason), 1000)
		require.Regexp(t, "declined|called runtime.Goexit", letter.Reason)
		require.True(t, utf8.ValidString(letter.Reason), "the reason is UTF-8")
		require.False(t, strings.ContainsFunc(letter.Reason, unicode.IsControl), "the reason has control characters")
	}
	w.requireEffects([]string{"4"})
	require.Equal(t, 3*(giveUpAfter-1), c.count(txidem.MessageRetried, ""))
	require.Equal(t, 3, c.count(txidem.MessageDeadLettered, txidem.CauseExhausted))
}

// payloads sends wrapped and empty bodies. None may reach the handler as a zero value.
func payloads(t *testing.T, b Broker) {
	t.Helper()
	w := newWorld(t, b)
	causes := map[string]string{"null": "null", " ": "empty", `{"id":`: "JSON"}
	for body := range causes {
		w.Publish([]Raw{{Body: []byte(body)}})
	}
	w.Publish([]Raw{
		{Body: []byte("\uFEFF" + `{"id":"bom"}`)},
		{Body: []byte(`{"Type":"Notification","MessageId":"1","TopicArn":"arn:aws:sns:us-east-1:123456789012:payments",
			"Timestamp":"2026-01-01T00:00:00.000Z","Message":"{\"id\":\"sns\"}"}`)},
		{Body: []byte(`{"version":"0","id":"2","detail-type":"Payment","source":"shop","account":"123456789012",
			"time":"2026-01-01T00:00:00Z","region":"us-east-1","resources":[],"detail":{"id":"eventbridge"}}`)},
	})
	c := w.consume(w.handle)
	w.drain()
	require.NoError(t, c.stop())
	w.requireEffects([]string{"bom", "sns", "eventbridge"})
	letters := w.DeadLetters()
	require.Len(t, letters, len(causes))
	for _, letter := range letters {
		require.Contains(t, causes, string(letter.Body))
		require.Contains(t, letter.Reason, causes[string(letter.Body)])
	}
	require.Equal(t, len(causes), c.count(txidem.MessageDeadLettered, txidem.CauseUndecodable))
}

// roundTrips dead-letters a message and sends it back, three times. Its id is in a header, and its effect is committed in the
// first attempt, so a change of identity would double it.
func roundTrips(t *testing.T, b Broker) {
	t.Helper()
	w := newWorld(t, b)
	original := Raw{Body: []byte(`{ "note": "größer" }`), Headers: map[string]string{idHeader: "p-1", "Tenant": "north"}}
	w.Publish([]Raw{original})
	var round atomic.Int64
	c := w.consume(func(ctx context.Context, p Payment) error {
		if err := w.handle(ctx, p); err != nil || round.Load() == 3 {
			return err
		}
		return fmt.Errorf("declined in round %d", round.Load())
	})
	for n := range 3 {
		w.until("a dead letter", func() bool { return len(w.DeadLetters()) > 0 })
		letters := w.DeadLetters()
		require.Len(t, letters, 1)
		require.Equal(t, original.Body, letters[0].Body)
		require.Subset(t, letters[0].Headers, original.Headers)
		require.Equal(t, fmt.Sprintf("declined in round %d", n), letters[0].Reason)
		require.EqualValues(t, giveUpAfter*round.Add(1), c.failed.Load(), "attempts")
		w.SendBack()
	}
	w.awaitSuccesses(c, 1)
	w.requireEffects([]string{"p-1"})
}
