package test

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const heartbeatInterval = 100 * time.Millisecond

// heartbeats is a client hook that counts the heartbeats to which the broker has responded.
type heartbeats struct{ count atomic.Int64 }

func (h *heartbeats) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, result kgo.BrokerE2E) {
	if (key == kmsg.Heartbeat.Int16() || key == kmsg.ConsumerGroupHeartbeat.Int16()) && result.Err() == nil {
		h.count.Add(1)
	}
}

// after returns a condition that holds after n further heartbeats.
func (h *heartbeats) after(n int64) func() bool {
	target := h.count.Load() + n
	return func() bool { return h.count.Load() >= target }
}
