package consume

import (
	"time"

	"github.com/txidem/txidem-go/internal/fault"
)

// endsOutage reports whether the attempt was a probe that got through.
func (b *breaker) endsOutage(h *history, class fault.Class) bool {
	probe := h.held == fault.Outage || b.held[fault.Outage] == 0
	return b.outage != nil && probe && class < fault.System && h.started > b.recovered
}

// release forgets a message that leaves the process.
func (b *breaker) release(h *history) {
	b.update(func() {
		failed := b.failed
		b.unhold(h)
		if b.outage != nil && b.held[fault.Outage] == 0 {
			time.AfterFunc(linger, func() { b.expire(failed) })
		}
	})
}

// expire ends an outage unless it has caused another failure.
func (b *breaker) expire(failed tick) {
	b.update(func() {
		if b.failed == failed {
			b.outage = nil
		}
	})
}
