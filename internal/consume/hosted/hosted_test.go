package hosted

import (
	"context"
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

func TestSuspendedDeliveriesAreBoundedAndExpire(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var health txidem.Health
		policy, err := New[int](consume.Config{Health: &health, Logger: slog.New(slog.DiscardHandler)})
		require.NoError(t, err)
		require.NoError(t, health.Err())

		s := policy.Source("jobs")
		for key := range 2 * consume.MaxKept {
			d := s.Resume(key, consume.Receipt{})
			d.Try(t.Context(), func(context.Context) error { return txidem.Unavailable(io.EOF) })
			s.Suspend(key, d, time.Second)
		}
		s.mu.Lock()
		require.Len(t, s.suspended, consume.MaxKept)
		s.mu.Unlock()

		resumed := s.Resume(0, consume.Receipt{})
		time.Sleep(2 * grace)
		require.ErrorIs(t, health.Err(), io.EOF, "a resumed delivery does not expire")
		resumed.Close()
		time.Sleep(grace) // the policy waits for another message before it ends the pause
		require.NoError(t, health.Err(), "the others went to another process")
	})
}
