package redistx

import (
	"strconv"
	"time"
)

// The consumer name of a pending entry records its state, not its worker. Idle time shows whether a worker is alive, so dead
// workers leave no names to delete. Any other name is treated as ownerWorker.
const (
	ownerWorker   = "txidem"          // may be taken over after MinIdle
	ownerRejected = "txidem-rejected" // likewise, but only to store its dead letter
	ownerWaiting  = "txidem-wait-"    // may be taken over after the idle time that follows, in milliseconds
)

// dueAfter returns the owner and the idle time with which an entry is taken over after delay. Rounding up to a power of two
// keeps the names few.
func dueAfter(delay, minIdle time.Duration) (owner string, idleMillis int64) {
	if delay <= minIdle {
		return ownerWorker, (minIdle - max(delay, 0)).Milliseconds()
	}
	threshold := int64(1)
	for threshold < delay.Milliseconds() {
		threshold *= 2
	}
	return ownerWaiting + strconv.FormatInt(threshold, 10), threshold - delay.Milliseconds()
}
