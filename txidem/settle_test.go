package txidem

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBackoffDelay(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		backoff  Backoff
		failures int
		longest  time.Duration
	}{
		{Backoff{}, 0, time.Second},
		{Backoff{}, 100, time.Minute},
		{Backoff{Initial: time.Millisecond}, 4, 8 * time.Millisecond},
		{Backoff{Initial: time.Hour}, 4, time.Hour},
		{Backoff{Max: time.Millisecond}, 1, time.Millisecond},
		{Backoff{Max: math.MaxInt64}, math.MaxInt, math.MaxInt64},
	} {
		delay := c.backoff.Delay(c.failures)
		require.LessOrEqual(t, delay, c.longest, "%+v", c)
		require.GreaterOrEqual(t, delay, c.longest/2, "%+v", c)
	}
}
