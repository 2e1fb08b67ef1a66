package suite

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/await"
)

func sourceMissing(t *testing.T, b Broker) {
	t.Helper()
	w := newWorld(t, b)
	w.Delete()
	w.requireFailure(w.consume(w.handle))
}

func sourceDeleted(t *testing.T, b Broker) {
	t.Helper()
	w := newWorld(t, b)
	w.Publish(payments(none, "1"))
	c := w.consume(w.handle)
	w.awaitSuccesses(c, 1)
	w.Delete()
	w.requireFailure(c)
}

// requireFailure asserts that Consume returns an error, which the readiness probe shows.
func (w *world) requireFailure(c *consumer) {
	w.t.Helper()
	await.Until(w.t, "an error from Consume", c.ended.Load)
	err := c.stop()
	require.Error(w.t, err)
	require.ErrorIs(w.t, c.health.Err(), err)
}
