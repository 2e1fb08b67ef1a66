package txidem

import (
	"context"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/record"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

func TestTimeInAnID(t *testing.T) {
	t.Parallel()
	made := time.UnixMilli(1645557742000) // of the example in RFC 9562
	for id, read := range map[string]func(string) (time.Time, bool){
		"017F22E2-79B0-7CC3-98C4-DC0C0C07398F": TimeOfUUIDv7,
		"017f22e2-79b0-7cc3-98c4-dc0c0c07398f": TimeOfUUIDv7,
		"01FWHE4YDGFK1SHH6W1G60EECF":           TimeOfULID,
		"01fwhe4ydgfk1shh6w1g60eecf":           TimeOfULID,
	} {
		got, known := read(id)
		require.True(t, known, id)
		require.True(t, made.Equal(got), "%s: %s", id, got)
	}
	for _, id := range []string{
		"", "m1", "919108f7-52d1-4320-9bac-f847db4148a8", "017f22e2-79b0-7cc3-18c4-dc0c0c07398f",
		"017f22e279b07cc398c4dc0c0c07398f0000", "017f22e2-79b0-7cc3-98c4-dc0c0c07398g", "{17f22e2-79b0-7cc3-98c4-dc0c0c07398}",
		"81FWHE4YDGFK1SHH6W1G60EECF", "01FWHE4YDGFK1SHH6W1G60EECU", "01FWHE4YDGFK1SHH6W1G60EECFF", "01FWHE4YDGFK1SHH6W1G60EE\xc4\x80",
	} {
		_, known := TimeOfUUIDv7(id)
		require.False(t, known, id)
		_, known = TimeOfULID(id)
		require.False(t, known, id)
	}
}

// An option that a call cannot heed is refused, by a panic where a wrapper is made.
func TestOptionsForTimesAreRefusedWhereTheyDoNotFit(t *testing.T) {
	t.Parallel()
	g, err := New(noServer{t}, &Config{Consumer: "ledger"})
	require.NoError(t, err)
	now := time.Now()
	ofString := TimeOf(func(string) time.Time { return now })
	ofInt := TimeOf(func(int) time.Time { return now })
	id := func(s string) string { return s }
	handler := func(context.Context, pgx.Tx, string) error { return nil }
	require.NotPanics(t, func() { Wrap(g, id, handler, ofString) })
	require.Panics(t, func() { Wrap(g, id, handler, ofInt) })
	require.Panics(t, func() { Wrap(g, id, handler, WithMessageTime(now)) })
	require.Panics(t, func() { WrapSeen(g, id, func(context.Context, string) error { return nil }, ofString) })

	_, err = g.Process(t.Context(), "m", func(context.Context, pgx.Tx) error { return nil }, ofString)
	require.ErrorIs(t, err, ErrMisuse)
	for _, opt := range []BatchOption{ofString, WithMessageTime(now), WithMessageTimes([]time.Time{now})} {
		results := g.ProcessBatch(t.Context(), []string{"a", "b"}, func(context.Context, pgx.Tx, []int) error { return nil }, opt)
		require.ErrorIs(t, results[1].Err, ErrMisuse)
	}
}

func TestRetentionIsRefusedBelowItsFloor(t *testing.T) {
	t.Parallel()
	floor := RetentionFloor{Redelivery: 24 * time.Hour, LongestOutage: 48 * time.Hour}
	for problem, cfg := range map[string]Config{
		"must be positive":           {Retention: -time.Second},
		"1m0s, and the safe minimum": {Retention: time.Minute, Retry: RetryPolicy{MaxTime: time.Hour}},
		"Floor.LongestOutage 48h0":   {Retention: 72 * time.Hour, Floor: floor},
		"the safe minimum is 1281023h": {
			Retention: time.Hour, Floor: RetentionFloor{Redelivery: math.MaxInt64, LongestOutage: math.MaxInt64 / 2},
		},
		"negative": {Floor: RetentionFloor{Redelivery: -1}},
	} {
		cfg.Consumer = "ledger"
		_, err := New(noServer{t}, &cfg)
		var refused *ConfigError
		require.ErrorAs(t, err, &refused, problem)
		require.True(t, strings.Contains(err.Error(), problem), err.Error())
	}
	_, err := New(noServer{t}, &Config{Consumer: "ledger", Retention: 73 * time.Hour, Floor: floor})
	require.NoError(t, err)
}

// A message that was claimed in time is not refused at a later attempt, when it has become too old meanwhile.
func TestTimeIsJudgedOnce(t *testing.T) {
	t.Parallel()
	m := record.Message{ID: "m", Time: time.Now()}
	require.True(t, m.Timed())
	m.Claimed = true
	require.False(t, m.Timed())
}

// A replay is not refused for its time, also when the record goes between its claim and the look that tells the time.
func TestReplayHasNoTime(t *testing.T) {
	t.Parallel()
	g, err := New(noServer{t}, &Config{Consumer: "ledger", Layout: LayoutPartitioned, Retention: 24 * time.Hour})
	require.NoError(t, err)
	for _, clock := range []int{sqlgen.TimeTooOld, sqlgen.TimeFromFuture} {
		m := &message{g: g, Message: record.Message{ID: "m", Time: time.Now(), Replayed: true}}
		_, err := m.verdict(record.Record{Clock: clock}, history{})
		require.ErrorIs(t, err, fault.ErrClaimAgain)
	}
}
