package http

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	idempotent "github.com/txidem/txidem-go/contrib/http"
	"github.com/txidem/txidem-go/txidem"
)

// Keys come as the draft has them, in quotes, and as most clients send them.
func TestKeyForms(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	server := s.serve(s.keys.Handle(charge))
	require.False(t, post(t, server, `"a b\"c\\"`, "").replayed())
	require.False(t, post(t, server, `ab/c:d=`, "").replayed())
	require.True(t, post(t, server, `"ab/c:d="`, "").replayed(), "quotes make no other key")
	require.False(t, post(t, server, strings.Repeat("k", 255), "").replayed())
	s.requireCharges(3)
	for _, key := range []string{
		`""`, `"`, `"a`, `"a"b`, `"a";b=1`, `"a\b"`, `"a\`, `a b`, `a,b`, `a"`, `"é"`, " ", strings.Repeat("k", 256),
	} {
		requireProblem(t, http.StatusBadRequest, "Idempotency-Key is malformed", post(t, server, key, ""))
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, server.URL, nil)
	require.NoError(t, err)
	r.Header[idempotent.KeyHeader] = []string{"a", "b"}
	got, err := do(server.Client(), r)
	require.NoError(t, err)
	requireProblem(t, http.StatusBadRequest, "Idempotency-Key is malformed", got)
	s.requireCharges(3)
}

// The same key of two tenants is two keys, and nobody has one without saying who he is.
func TestKeysAreScoped(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	server := s.serve(s.keys.Handle(charge))
	as := func(tenant string) reply {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, server.URL, nil)
		require.NoError(t, err)
		r.Header.Set(idempotent.KeyHeader, "k")
		r.Header.Set(tenantHeader, tenant)
		got, err := do(server.Client(), r)
		require.NoError(t, err)
		return got
	}
	require.NotEqual(t, as("a").body, as("b").body)
	require.True(t, as("a").replayed())
	requireProblem(t, http.StatusForbidden, "Caller is not known", as(""))
	s.requireCharges(2)

	ids := map[string]bool{}
	for _, pair := range [][2]string{
		{"a", "b"}, {"ab", ""}, {"", "ab"}, {"b", "a"}, {"a", "b@"}, {strings.Repeat("x", 5000), "b"},
	} {
		id := idempotent.MessageID(pair[0], pair[1])
		require.LessOrEqual(t, len(id)+255, 1024)
		ids[id] = true
	}
	require.Len(t, ids, 6)
}

// Another request under a key that was used is refused, whatever differs.
func TestAnotherRequestUnderTheKey(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	server := s.serve(s.keys.Handle(charge))
	ask := func(method, target, body string) reply {
		r, err := http.NewRequestWithContext(t.Context(), method, server.URL+target, strings.NewReader(body))
		require.NoError(t, err)
		r.Header.Set(idempotent.KeyHeader, "k")
		r.Header.Set(tenantHeader, "acme")
		got, err := do(server.Client(), r)
		require.NoError(t, err)
		return got
	}
	require.Equal(t, http.StatusCreated, ask("POST", "/charges?a=1", "1").status)
	for _, other := range [][3]string{
		{"PATCH", "/charges?a=1", "1"},
		{"POST", "/refunds?a=1", "1"},
		{"POST", "/charges?a=2", "1"},
		{"POST", "/charges?a=1", "2"},
	} {
		requireProblem(t, http.StatusUnprocessableEntity, "Idempotency-Key is already used", ask(other[0], other[1], other[2]))
	}
	require.True(t, ask("POST", "/charges?a=1", "1").replayed())
	s.requireCharges(1)
}

// A key that says when it was made is refused when its answer may have expired.
func TestExpiredKey(t *testing.T) {
	t.Parallel()
	s := newShop(t, func(c *txidem.Config) {
		c.Retention = 24 * time.Hour
		c.MessageTime = func(id string) (time.Time, bool) {
			key, _, _ := strings.Cut(id, "@")
			return txidem.TimeOfUUIDv7(key)
		}
	})
	got := post(t, s.serve(s.keys.Handle(charge)), "017f22e2-79b0-7cc3-98c4-dc0c0c07398f", "")
	requireProblem(t, http.StatusBadRequest, "Idempotency-Key is out of date", got)
	s.requireCharges(0)
}
