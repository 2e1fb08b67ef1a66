package suite

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// storeUnavailable renames the table under a running consumer, which stores the letter when the table is back.
func storeUnavailable(t *testing.T, b Broker) {
	t.Helper()
	w := newWorld(t, b).withStore()
	c := w.consume(w.handle)
	w.Publish(payments(none, "0"))
	w.awaitSuccesses(c, 1)
	w.exec(`ALTER TABLE ` + letterTable + ` RENAME TO hidden`)
	declined := payments(permanent, "declined")
	w.Publish(slices.Concat(declined, payments(none, ids(1, 4)...)))
	w.requireKept(c, 4, deadletter.ErrNoTable)

	w.exec(`ALTER TABLE hidden RENAME TO ` + letterTable)
	letter := w.awaitStored(c, 1)[0]
	require.Equal(t, declined[0].Body, payload(letter))
	require.Equal(t, txidem.CausePermanent, letter.Cause)
	require.NoError(t, c.stop())
	w.requireEffects(ids(0, 4))
}

// storeTooLarge restarts the consumer with a higher MaxSize. The broker delivers the message again, so it was not acked.
func storeTooLarge(t *testing.T, b Broker) {
	t.Helper()
	const maxSize = 4096
	w := newWorld(t, b).withStore()
	w.store = w.newStore(maxSize)
	c := w.consume(w.handle)
	w.Publish(payments(none, "0"))
	w.awaitSuccesses(c, 1)
	large := payments(permanent, "large")
	large[0].Body = append(large[0].Body, bytes.Repeat([]byte(" "), maxSize)...)
	w.Publish(slices.Concat(large, payments(none, ids(1, 4)...)))
	w.requireKept(c, 4, deadletter.ErrTooLarge)
	require.Contains(t, c.logged(), "Config.MaxSize is 4096")
	require.NoError(t, c.stop())
	require.Empty(t, w.stored())

	w.store = w.newStore(4 * maxSize)
	c = w.consume(w.handle)
	require.Equal(t, large[0].Body, payload(w.awaitStored(c, 1)[0]))
	require.NoError(t, c.stop())
	w.requireEffects(ids(0, 4))
}

// requireKept asserts that the second message stays at the broker because its letter cannot be stored, and that the
// healthy messages around it are processed.
func (w *world) requireKept(c *consumer, healthy int, reason error) {
	w.t.Helper()
	w.awaitSuccesses(c, healthy)
	w.untilRunning(c, "repeated attempts to store the letter", func() bool { return c.count(txidem.DeadLetterFailed, "") >= 2 })
	w.requireEffects(ids(0, healthy))
	require.Positive(w.t, w.Left(), "unsettled messages")
	require.Empty(w.t, w.DeadLetters(), "dead letters at the broker")
	require.Zero(w.t, c.count(txidem.MessageDeadLettered, txidem.CausePermanent))
	require.Regexp(w.t, "dead letter not stored.*"+reason.Error(), c.logged())
}

func storeTableMissing(t *testing.T, b Broker) {
	t.Helper()
	w := newWorld(t, b)
	w.store = w.newStore(deadletter.DefaultMaxSize)
	w.Publish(payments(none, "1"))
	c := w.consume(w.handle)
	w.requireFailure(c)
	require.ErrorIs(t, c.stop(), deadletter.ErrNoTable)
	require.ErrorContains(t, c.stop(), "txidem migrate up --dead-letters")
	require.Empty(t, w.effects())
	require.Equal(t, 1, w.Left())
}
