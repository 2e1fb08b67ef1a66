package consume

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/txidem"
)

func quietConsumer(t *testing.T) *Consumer {
	t.Helper()
	c, err := New(Config{GiveUpAfter: 3, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	return c
}

func returning(err error) func(context.Context) error {
	return func(context.Context) error { return err }
}

func TestPartitionsSearchIndependently(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := quietConsumer(t)
		for range 6 * MaxSuspects {
			c.Receive(Receipt{}).Try(t.Context(), returning(txidem.ErrTxControl))
		}
		require.True(t, c.MayPass(MaxSuspects-1))
		require.False(t, c.MayPass(40))
		time.Sleep(5 * time.Second)
		require.True(t, c.MayPass(40))
	})
}

func TestEndlessRetriesDoNotSlowTheSearch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBroker(t, messages)
		for range messages {
			m := <-b.ready
			m.deliveries = 5
			b.ready <- m
		}
		b.consume(Config{}, func(_ context.Context, id int) error {
			if id < messages-1 {
				return errColumn
			}
			return nil
		})
		b.after(5*time.Second, func() { require.Equal(t, []int{messages - 1}, b.acked) })
	})
}

func TestRepairedSchemaErrorIsForgotten(t *testing.T) {
	t.Parallel()
	c := quietConsumer(t)
	for incident := range 2 {
		var d *Delivery
		var v Verdict
		for range tolerated + 1 {
			d = c.Receive(Receipt{Attempt: 2})
			v = d.Try(t.Context(), returning(errColumn))
		}
		require.Equal(t, Hold, v.Action, "incident %d", incident)
		d.Try(t.Context(), returning(nil))
	}
}
