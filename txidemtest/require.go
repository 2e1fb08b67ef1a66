package txidemtest

import (
	"testing"

	"github.com/txidem/txidem-go/txidem"
)

// RequireProcessed fails the test immediately unless the message is recorded as processed. store is a [txidem.Guard], which
// checks the records of its Consumer, or any other [txidem.Store].
func RequireProcessed(tb testing.TB, store txidem.Store, id string) {
	tb.Helper()
	if !seen(tb, store, id) {
		tb.Fatalf("message %q is not recorded as processed: its next delivery runs the handler", id)
	}
}

// RequireNotProcessed fails the test immediately if the message is recorded as processed. It passes for a message that was
// never delivered, whose deliveries all failed, or whose record was forgotten or has expired.
func RequireNotProcessed(tb testing.TB, store txidem.Store, id string) {
	tb.Helper()
	if seen(tb, store, id) {
		tb.Fatalf("message %q is recorded as processed: its next delivery is a duplicate", id)
	}
}

func seen(tb testing.TB, store txidem.Store, id string) bool {
	tb.Helper()
	found, err := store.Seen(tb.Context(), id)
	if err != nil {
		tb.Fatalf("look up message %q: %v", id, err)
	}
	return found
}
