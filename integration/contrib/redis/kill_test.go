package redis

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	redisstore "github.com/txidem/txidem-go/contrib/redis"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/txidem"
)

// WrapSeen, when the server is killed under load: copies that come one after another run again only when the observer was
// told that the message could not be remembered.
func TestWrapSeenWhileTheServerIsKilled(t *testing.T) {
	t.Parallel()
	const workers = 10
	l := newLoad(t)
	store := newStore(t, connect(t, l.srv), redisstore.Config{})
	handle := txidem.WrapSeen(store, idOf, func(_ context.Context, message int) error {
		l.messages[message].runs.Add(1)
		return nil
	}, l.observer())
	l.run(workers, func(worker int) {
		_ = l.deliver(handle, worker+workers*rand.IntN(len(l.messages)/workers)) // so that no message has two workers
	})
	l.finish(handle)
}

// WrapClaim, with copies in two processes at once: no kill of the server gives a message to two of them, those included that
// were at work on it all the while.
func TestWrapClaimWhileTheServerIsKilled(t *testing.T) {
	t.Parallel()
	l := &claimLoad{load: newLoad(t)}
	l.long.Store(nobody)
	var handles []func(context.Context, int) error
	for range 2 {
		store := newStore(t, connect(t, l.srv), redisstore.Config{Consumer: "c"})
		handles = append(handles, txidem.WrapClaim(store, idOf, l.hold, l.observer()))
	}
	l.run(16, func(worker int) { _ = l.deliver(handles[worker%2], l.next()) })
	require.Positive(t, l.outlasted.Load(), "handlers were at work while the server was killed and started again")
	l.lapse()
	l.finish(handles[0])
}

// claimLoad delivers copies at once, and has one handler at a time that outlasts a kill of the server.
type claimLoad struct {
	*load
	window    atomic.Int64
	long      atomic.Int64 // the message of that handler, or nobody
	outlasted atomic.Int64 // how many of them have done so
}

const nobody = -1

// next is the message for a worker: half of the time that of the long handler, else the one that others are given too.
func (l *claimLoad) next() int {
	if long := l.long.Load(); long != nobody && rand.IntN(2) == 0 {
		return int(long)
	}
	return int(l.window.Add(1)/64) % len(l.messages)
}

var errRefused = errors.New("the handler refuses one in four")

// hold is a handler that finds out whether it is alone.
func (l *claimLoad) hold(_ context.Context, message int) error {
	h := &l.messages[message]
	if n := h.holders.Add(1); n != 1 {
		l.t.Errorf("message %d is held by %d at once", message, n)
	}
	defer h.holders.Add(-1)
	if l.long.CompareAndSwap(nobody, int64(message)) {
		l.outlast()
		l.long.Store(nobody)
	}
	time.Sleep(time.Millisecond) // the work
	if rand.IntN(4) == 0 {
		return errRefused
	}
	h.runs.Add(1)
	return nil
}

// outlast returns when the server was started again, and others have gone on with it.
func (l *claimLoad) outlast() {
	restarts := l.restarts.Load()
	await.Until(l.t, "a restart", func() bool { return l.over.Load() || l.restarts.Load() > restarts })
	done := l.done.Load()
	await.Until(l.t, "further deliveries", func() bool { return l.over.Load() || l.done.Load() >= done+50 })
	if !l.over.Load() {
		l.outlasted.Add(1)
	}
}

// lapse ends the claims that a kill has left behind, as time does.
func (l *claimLoad) lapse() {
	l.t.Helper()
	client := connect(l.t, l.srv)
	keys, err := client.Keys(l.t.Context(), "*").Result()
	require.NoError(l.t, err)
	for _, key := range keys {
		if client.Get(l.t.Context(), key).Val() != "processed" {
			require.NoError(l.t, client.Del(l.t.Context(), key).Err())
		}
	}
}
