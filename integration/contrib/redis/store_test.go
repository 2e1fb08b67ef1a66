package redis

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	redisstore "github.com/txidem/txidem-go/contrib/redis"
	"github.com/txidem/txidem-go/integration/harness/await"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidemtest"
)

func TestStore(t *testing.T) {
	t.Parallel()
	client := connect(t, redisserver.StartPlain(t))
	txidemtest.TestStore(t, func(t *testing.T) txidem.Store { return newStore(t, client, redisstore.Config{}) })
}

// Whatever is in the three parts of a key, no two messages have one in common.
func TestKeysAreApart(t *testing.T) {
	t.Parallel()
	client := connect(t, redisserver.StartPlain(t))
	parts := []string{"a", "b", "a:b", "b:a", "a:", ":a", ":", "{a}", "%3A", "a+b", "a b", "é"}
	messages := 0
	for _, prefix := range parts {
		for _, consumer := range parts {
			s := newStore(t, client, redisstore.Config{Prefix: prefix, Consumer: consumer})
			for _, id := range parts {
				seen, err := s.Seen(t.Context(), id)
				require.NoError(t, err)
				require.False(t, seen, "prefix %q, consumer %q, id %q", prefix, consumer, id)
				require.NoError(t, s.Remember(t.Context(), id))
				messages++
			}
		}
	}
	require.EqualValues(t, messages, client.DBSize(t.Context()).Val())
	require.NoError(t, newStore(t, client, redisstore.Config{Consumer: "ledger"}).Remember(t.Context(), "m-1"))
	require.EqualValues(t, 1, client.Exists(t.Context(), "txidem:ledger:m-1").Val(), "the key is as documented")
}

// A record lives for the retention from when it was made, and a claim for ClaimTime; then the next one has the message.
func TestTimes(t *testing.T) {
	t.Parallel()
	client := connect(t, redisserver.StartPlain(t))
	s := newStore(t, client, redisstore.Config{Consumer: "c", Retention: time.Hour})
	left := func() time.Duration { return client.PTTL(t.Context(), "txidem:c:m").Val() }
	began := time.Now()
	requireTTL := func(want time.Duration) {
		got := left()
		require.InDelta(t, want, got, float64(time.Since(began)+time.Second), "the tolerance grows with the time taken")
	}
	_, err := s.Claim(t.Context(), "m")
	require.NoError(t, err)
	requireTTL(txidem.ClaimTime)
	require.NoError(t, s.Remember(t.Context(), "m"))
	requireTTL(time.Hour)

	require.NoError(t, client.PExpire(t.Context(), "txidem:c:m", time.Minute).Err())
	require.NoError(t, s.Remember(t.Context(), "m"))
	require.LessOrEqual(t, left(), time.Minute, "remembering it again has not made it younger")
	require.NoError(t, client.PExpire(t.Context(), "txidem:c:m", time.Millisecond).Err())
	await.Until(t, "the record has expired", func() bool {
		seen, err := s.Seen(t.Context(), "m")
		return err == nil && !seen
	})
}

// What one process has claimed is in flight to every other, and only its owner releases it.
func TestClaimOfAnotherProcess(t *testing.T) {
	t.Parallel()
	srv := redisserver.StartPlain(t)
	cfg := redisstore.Config{Consumer: "c"}
	owner, other := newStore(t, connect(t, srv), cfg), newStore(t, connect(t, srv), cfg)
	mine, err := owner.Claim(t.Context(), "m")
	require.NoError(t, err)
	require.True(t, mine)

	require.NoError(t, other.Release(t.Context(), "m"))
	require.ErrorIs(t, other.Forget(t.Context(), "m"), txidem.ErrInFlight)
	_, err = other.Claim(t.Context(), "m")
	require.ErrorIs(t, err, txidem.ErrInFlight)
	_, err = other.Seen(t.Context(), "m")
	require.ErrorIs(t, err, txidem.ErrInFlight)

	// The claim ends, as time has it, and another one follows.
	require.NoError(t, connect(t, srv).Del(t.Context(), "txidem:c:m").Err())
	mine, err = other.Claim(t.Context(), "m")
	require.NoError(t, err)
	require.True(t, mine)
	require.NoError(t, owner.Release(t.Context(), "m"))
	_, err = owner.Claim(t.Context(), "m")
	require.ErrorIs(t, err, txidem.ErrInFlight, "the former owner has released nothing")
}

func TestNewRefuses(t *testing.T) {
	t.Parallel()
	client := redis.NewClient(&redis.Options{})
	defer client.Close() //nolint:errcheck // it was not used
	for field, cfg := range map[string]*redisstore.Config{
		"Consumer":  nil,
		"Retention": {Consumer: "c", Retention: -1},
	} {
		_, err := redisstore.New(client, cfg)
		var refused *txidem.ConfigError
		require.True(t, errors.As(err, &refused), fmt.Sprint(err))
		require.Equal(t, field, refused.Field)
	}
	_, err := redisstore.New(nil, &redisstore.Config{Consumer: "c"})
	require.ErrorContains(t, err, "client is nil")
	ring := redis.NewRing(&redis.RingOptions{})
	defer ring.Close() //nolint:errcheck // it was not used
	_, err = redisstore.New(ring, &redisstore.Config{Consumer: "c"})
	require.ErrorContains(t, err, "Ring")
}
