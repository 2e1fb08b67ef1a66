package txidem

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHealth(t *testing.T) {
	t.Parallel()
	var h Health
	after := func(c *ConsumerInfo, kind ConsumerEventKind, err error) error {
		h.ObserveConsumer(t.Context(), ConsumerEvent{Consumer: c, Kind: kind, Err: err})
		return h.Err()
	}
	charges, restarted, refunds := &ConsumerInfo{Source: "charges"}, &ConsumerInfo{Source: "charges"}, &ConsumerInfo{}
	require.ErrorIs(t, h.Err(), errNoConsumer)
	require.NoError(t, after(charges, ConsumerStarted, nil))
	require.NoError(t, after(charges, MessageDeadLettered, ErrTooOld))
	require.ErrorIs(t, after(charges, ConsumerPaused, ErrNoTable), ErrNoTable)
	require.ErrorIs(t, after(refunds, ConsumerStarted, nil), ErrNoTable)
	require.NoError(t, after(charges, ConsumerResumed, nil))
	require.ErrorIs(t, after(charges, ConsumerStopped, ErrMisuse), ErrMisuse)
	require.NoError(t, after(restarted, ConsumerStarted, nil))
	require.NoError(t, after(restarted, ConsumerStopped, nil))
	require.ErrorIs(t, after(refunds, ConsumerStopped, nil), errNoConsumer)
}
