package test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
)

func TestJSONWithByteOrderMark(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	q.publish("\ufeff" + `{"Cents": 5}`)
	var cents atomic.Int32
	q.consume(redistx.JSON("data", func(_ context.Context, m struct{ Cents int32 }) error {
		cents.Add(m.Cents)
		return nil
	}), redistx.Config{})
	q.settled()
	require.Empty(t, q.letters())
	require.EqualValues(t, 5, cents.Load())
}
