package txidemtest

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// A deliver that hangs, or ends its goroutine, ends the run with a reason. One that is only slow does not.
func TestReturning(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithTimeout(t.Context(), deliveryLimit)
		defer stop()
		forever := make(chan struct{})
		defer close(forever)
		err := returning(ctx, func() error { <-forever; return nil })
		require.ErrorIs(t, err, errNoReturn)
		require.ErrorContains(t, err, "within 30s after its context was done")

		err = returning(ctx, func() error { runtime.Goexit(); return nil })
		require.ErrorIs(t, err, errNoReturn)
		require.ErrorContains(t, err, "t.FailNow")

		failed := errors.New("late")
		require.Equal(t, failed, returning(ctx, func() error { time.Sleep(returnLimit - time.Second); return failed }))
		require.NoError(t, returning(ctx, func() error { return nil }))
	})
}
