// Package await has tests wait for states instead of for time.
package await

import (
	"testing"
	"time"
)

// Limit is how long a test waits for what must come, which on a busy machine may take its time. Reaching it fails the test;
// no test passes by waiting for it.
const Limit = 3 * time.Minute

const pollEvery = 5 * time.Millisecond

// Until returns when reached says true. It calls it in the test's own goroutine, so reached may fail tb.
func Until(tb testing.TB, what string, reached func() bool) {
	tb.Helper()
	for deadline := time.Now().Add(Limit); !reached(); time.Sleep(pollEvery) {
		if time.Now().After(deadline) {
			tb.Fatalf("never reached: %s", what)
		}
	}
}

// Receive returns the next value of a channel.
func Receive[T any](tb testing.TB, what string, from <-chan T) T {
	tb.Helper()
	select {
	case value := <-from:
		return value
	case <-time.After(Limit):
		tb.Fatalf("never received: %s", what)
		panic("unreachable")
	}
}
