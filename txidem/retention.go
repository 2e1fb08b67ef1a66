package txidem

import (
	"fmt"
	"math"
	"time"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// RetentionFloor is what [Config.Retention] has to outlast. A record is needed for as long as a copy of its message can
// still come: the broker's own limit on that, and the time for which nobody asks the broker.
type RetentionFloor struct {
	// Redelivery is how long after a message was processed the broker may still deliver it again while consumers run: the
	// time that a queue keeps its messages, or the visibility timeout times the deliveries allowed.
	Redelivery time.Duration

	// LongestOutage is the longest time for which the consumers may be down, or the queue paused, with the broker's clock
	// for redeliveries standing still.
	LongestOutage time.Duration
}

// validateRetention refuses a retention that forgets a message while it can still be delivered.
func (c Config) validateRetention() error {
	f := c.Floor
	if f.Redelivery < 0 || f.LongestOutage < 0 {
		return refusal("Floor", "has a negative time")
	}
	own := c.deliveryTime()
	floor := min(f.Redelivery, math.MaxInt64/4) + min(f.LongestOutage, math.MaxInt64/4) + own // which leaves room for the sum
	switch {
	case c.RunTooOld && c.Retention == 0:
		return refusal("RunTooOld", "is set without Retention: then no message is too old")
	case c.Retention < 0:
		return refusal("Retention", fmt.Sprintf("is %s: it must be positive, or 0 for ever", c.Retention))
	case c.Retention > 0 && c.Retention < floor:
		return refusal("Retention", fmt.Sprintf("is %s, and the shortest that is sound is %s: "+
			"Floor.Redelivery %s + Floor.LongestOutage %s + %s for a delivery itself",
			c.Retention, floor, f.Redelivery, f.LongestOutage, own))
	default:
		return nil
	}
}

// deliveryTime is how long a delivery takes at most, but for its handler: until its last attempt begins, that attempt's
// claim, and the search for what became of its COMMIT.
func (c Config) deliveryTime() time.Duration {
	return c.Retry.MaxTime + c.InFlightWait + claimGrace + c.InFlightWait + resolveLimit
}

// SweepAge returns how long after processing [Guard.Sweep] removes a record, in whole seconds: Retention (at least a minute),
// five minutes for producers whose clock is ahead, and the time that a claim can wait. With [LayoutBabelQueue] it counts from
// the record's expires_at and does not include Retention.
func (c Config) SweepAge() time.Duration {
	seconds := sqlgen.Seconds(sqlgen.FutureTolerance) + sqlgen.Seconds(c.resolve().InFlightWait+claimGrace)
	if c.Layout != LayoutBabelQueue {
		seconds += sqlgen.Seconds(max(c.Retention, sqlgen.MinHorizonAge))
	}
	return min(time.Duration(seconds), math.MaxInt64/time.Second) * time.Second
}
