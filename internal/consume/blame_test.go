package consume

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/progress"
	"github.com/txidem/txidem-go/txidem"
)

var (
	errDeclined = errors.New("card declined")
	errDown     = txidem.Unavailable(errors.New("connection refused"))
	errColumn   = &pgconn.PgError{Code: "42703"}
	errDiskFull = &pgconn.PgError{Code: "53100"}
)

// scenario is a random configuration, with a handler time for each message.
type scenario struct {
	Config
	*broker
	times []time.Duration
	err   error
}

const messages = 200

func forEachScenario(t *testing.T, errs []error, test func(*testing.T, scenario)) {
	t.Helper()
	for seed := range 10 * len(errs) {
		r := rand.New(rand.NewPCG(uint64(seed), 0))
		s := scenario{Config: Config{Concurrency: 1 << r.IntN(5), GiveUpAfter: 1 + r.IntN(5)}, err: errs[seed%len(errs)]}
		for range messages {
			s.times = append(s.times, time.Duration(1+r.Int64N(int64(20*time.Millisecond))))
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s.broker = newBroker(t, messages)
				test(t, s)
			})
		})
	}
}

func (s scenario) failing(when func(id int) bool) handler {
	return func(ctx context.Context, id int) error {
		time.Sleep(s.times[id])
		fails := when(id)
		progress.Note(ctx, !fails)
		if fails {
			return s.err
		}
		return nil
	}
}

func TestOutageCountsAgainstNoMessage(t *testing.T) {
	t.Parallel()
	forEachScenario(t, []error{errDown, errDiskFull}, func(t *testing.T, s scenario) {
		t.Helper()
		start := time.Now()
		health, _ := s.consume(s.Config, s.failing(func(int) bool {
			return time.Since(start) > 50*time.Millisecond && time.Since(start) < time.Minute
		}))
		s.after(time.Minute-time.Second, func() {
			require.ErrorIs(t, health.Err(), s.err)
			searched := map[error]int{errDown: 0, errDiskFull: MaxSuspects + 50}
			require.LessOrEqual(t, s.fetched-len(s.acked), searched[s.err]+s.Concurrency)
		})
		s.after(10*time.Second, func() {
			require.Len(t, s.acked, messages)
			require.Equal(t, messages, s.fetched, "deliveries")
			require.Equal(t, []txidem.ConsumerEventKind{"started", "paused", "resumed"}, s.events)
		})
	})
}

func TestBadReleaseKeepsTheQueue(t *testing.T) {
	t.Parallel()
	forEachScenario(t, []error{txidem.ErrTxControl, errColumn, txidem.Permanent(errColumn)}, func(t *testing.T, s scenario) {
		t.Helper()
		bad := s.failing(func(int) bool { return true })
		health, stop := s.consume(s.Config, func(ctx context.Context, id int) error {
			if id%2 == 1 {
				return nil // filtered out
			}
			return bad(ctx, id)
		})
		s.after(time.Minute, func() { require.ErrorIs(t, health.Err(), s.err) })
		stop()
		require.LessOrEqual(t, len(s.dead), tolerated)
		s.consume(s.Config, s.failing(func(int) bool { return false }))
		s.after(time.Minute, func() {
			require.Len(t, s.acked, messages)
			require.LessOrEqual(t, len(s.dead), 2*tolerated)
		})
	})
}

func TestPoisonRunsAreDeadLettered(t *testing.T) {
	t.Parallel()
	errs := []error{txidem.ErrTxControl, errColumn, errDeclined, txidem.Permanent(errDeclined)}
	forEachScenario(t, errs, func(t *testing.T, s scenario) {
		t.Helper()
		health, _ := s.consume(s.Config, s.failing(func(id int) bool { return id%50 < 20 }))
		s.after(time.Minute, func() {
			require.Len(t, s.dead, 80)
			require.Len(t, s.acked, messages)
			require.NoError(t, health.Err())
		})
	})
}

func TestSystemFailureOfOneMessageCounts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBroker(t, 10)
		b.consume(Config{GiveUpAfter: 1}, func(_ context.Context, id int) error {
			time.Sleep(time.Millisecond)
			if id == 3 {
				return errDiskFull
			}
			return nil
		})
		b.after(time.Minute, func() { require.Equal(t, []int{3}, b.dead) })
	})
}

func TestHandlerThatCommittedIsNotAckedAsDuplicate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, recorded := newBroker(t, 21), map[int]bool{10: true}
		_, stop := b.consume(Config{}, func(_ context.Context, id int) error {
			if recorded[id] {
				return nil
			}
			recorded[id] = true
			return handlertx.ErrEnded
		})
		b.after(time.Minute, func() { require.Len(t, b.dead, 10+tolerated) })
		stop()
		require.Len(t, b.dead, 20)
	})
}

func TestLongPoisonRunDoesNotStall(t *testing.T) {
	t.Parallel()
	forEachScenario(t, []error{errColumn, errDiskFull}, func(t *testing.T, s scenario) {
		t.Helper()
		s.consume(s.Config, s.failing(func(id int) bool { return id < 60 }))
		s.after(time.Minute, func() { require.Equal(t, messages-60, len(s.acked)-len(s.dead)) })
	})
}

func TestRetriedMessagesRevealABadRelease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, tried := newBroker(t, 50), map[int]bool{}
		health, _ := b.consume(Config{GiveUpAfter: 3}, func(_ context.Context, id int) error {
			switch {
			case id == 0:
				return nil
			case tried[id]:
				return errColumn
			}
			tried[id] = true
			return errDeclined
		})
		b.after(time.Minute, func() {
			require.LessOrEqual(t, len(b.dead), tolerated)
			require.ErrorIs(t, health.Err(), errColumn)
		})
	})
}

func TestHandlerThatCommitsEndsTheSearch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBroker(t, messages)
		b.consume(Config{}, func(context.Context, int) error { return handlertx.ErrEnded })
		b.after(time.Minute, func() { require.Equal(t, tolerated+MaxSuspects, b.fetched) })
	})
}
