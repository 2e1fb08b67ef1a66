package deadletters

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func content(l deadletter.Letter) deadletter.Letter {
	return deadletter.Letter{Source: l.Source, Ref: l.Ref, Key: l.Key, Headers: l.Headers, Properties: l.Properties, Body: l.Body}
}

func TestContentIsStoredByteForByte(t *testing.T) {
	t.Parallel()
	odd := deadletter.Fields{
		{Name: "b", Value: []byte("1")},
		{Name: "a", Value: []byte{}},
		{Name: "b", Value: []byte("\x00\xff")},
		{Name: "a"},
		{Name: "", Value: []byte("NULL")},
		{Name: "\x00\xc3", Value: []byte(`{"\x00", '$1' @ref}`)},
	}
	letters := []deadletter.Letter{
		{Source: source, Ref: "nothing"},
		{Source: source, Ref: "empty", Key: []byte{}, Body: []byte{}},
		{Source: `é '"%s @x $1\`, Ref: "\x00\xff", Key: []byte{0}, Headers: odd, Properties: odd[2:], Body: []byte("\x00\xff\\x00'")},
	}
	fixture.InEveryMode(t, func(t *testing.T, mode func(*pgxpool.Config)) {
		w := newWorld(t, mode)
		w.put(letters...)
		stored := w.list(all)
		require.Len(t, stored, len(letters))
		for i, l := range stored {
			assert.Equal(t, letters[i], content(l))
		}
		w.put(stored...)
		assert.Equal(t, stored, w.list(all), "a listed letter is the same letter")
	})
}

func TestLargeBody(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	l := letter(1)
	l.Body = make([]byte, 16<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(l.Body)
	w.put(l)
	assert.True(t, bytes.Equal(l.Body, w.only().Body))
}

func TestSizeLimit(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	store := w.newStore(deadletter.Config{Consumer: "ledger", MaxSize: 10})
	l := deadletter.Letter{Source: source, Ref: "1", Key: []byte("23"), Headers: deadletter.Fields{{Name: "4", Value: []byte("5")}}}
	l.Body = []byte("67890")
	require.NoError(t, store.Put(t.Context(), l))
	assert.Equal(t, 10, w.only().Size)

	l.Properties = deadletter.Fields{{Name: "x"}}
	err := store.Put(t.Context(), l)
	require.ErrorIs(t, err, deadletter.ErrTooLarge)
	assert.ErrorContains(t, err, "it has 11 bytes, and Config.MaxSize is 10")
	w.only()
}

func TestAnyErrorAndMessageIDCanBeStored(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	l := letter(1)
	l.Error, l.MessageID = "a\x00b\xffc"+strings.Repeat("é", 10_000), "\x00"+strings.Repeat("é", 10_000)
	w.put(l)
	stored := w.only()
	assert.True(t, strings.HasPrefix(stored.Error, "a\uFFFDb\uFFFDc"))
	assert.True(t, utf8.ValidString(stored.Error))
	assert.Len(t, stored.Error, 8191)
	assert.Len(t, w.list(deadletter.Filter{MessageIDs: []string{l.MessageID}, Error: "a\x00b"}), 1)
}

func TestPutIsIdempotent(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	var puts sync.WaitGroup
	for range 8 {
		puts.Go(func() { assert.NoError(t, w.store.Put(t.Context(), letter(1))) })
	}
	puts.Wait()
	w.retry(all)
	first := w.only()

	untried := letter(1)
	untried.MessageID, untried.Error, untried.Attempts = "", "delivery limit reached", 9
	w.put(untried)
	assert.Equal(t, first, w.only())
}

func TestDifferentMessagesWithOneRefStayApart(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	changes := []func(*deadletter.Letter){
		func(*deadletter.Letter) {},
		func(l *deadletter.Letter) { l.Body = []byte("other") },
		func(l *deadletter.Letter) { l.Body = nil },
		func(l *deadletter.Letter) { l.Body = []byte{} },
		func(l *deadletter.Letter) { l.Key, l.Body = l.Body, nil },
		func(l *deadletter.Letter) { l.MessageID = "other" },
		func(l *deadletter.Letter) { l.Source = "other" },
		func(l *deadletter.Letter) { l.Ref = "other" },
		func(l *deadletter.Letter) { l.Headers = deadletter.Fields{{Name: "ab", Value: []byte("c")}} },
		func(l *deadletter.Letter) { l.Headers = deadletter.Fields{{Name: "a", Value: []byte("bc")}} },
		func(l *deadletter.Letter) { l.Properties = deadletter.Fields{{Name: "a", Value: []byte("bc")}} },
	}
	for i, change := range changes {
		l := letter(1)
		change(&l)
		w.put(l, l)
		require.Len(t, w.list(all), i+1)
	}
	other := w.newStore(deadletter.Config{Consumer: "email"})
	require.NoError(t, other.Put(t.Context(), letter(1)))
	assert.True(t, w.Holds(t, `SELECT count(*) = $1 FROM txidem_dead_letters`, len(changes)+1))
}

func TestPutRejectsALetterWithoutIdentity(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for want, l := range map[string]deadletter.Letter{
		`the source "" is empty`: {Ref: "1"},
		"contains a NUL byte":    {Source: "a\x00", Ref: "1"},
		"at most 1024":           {Source: strings.Repeat("a", 1025), Ref: "1"},
		"its Ref is empty":       {Source: source},
	} {
		assert.ErrorContains(t, w.store.Put(t.Context(), l), want)
	}
	assert.Empty(t, w.list(all))
}
