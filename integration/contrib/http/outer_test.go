package http

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	idempotent "github.com/txidem/txidem-go/contrib/http"
	"github.com/txidem/txidem-go/txidem"
)

// behind serves h after outer middleware has run.
func (s *shop) behind(outer http.HandlerFunc, h idempotent.Handler) *httptest.Server {
	return s.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		outer(w, r)
		s.keys.Handle(h)(w, r)
	}))
}

func parseForm(_ http.ResponseWriter, r *http.Request) { r.FormValue("csrf") }

type payload struct {
	contentType, body string
	chunked           bool
}

func (p payload) post(t *testing.T, server *httptest.Server, key string) reply {
	t.Helper()
	var body io.Reader = strings.NewReader(p.body)
	if p.chunked {
		body = io.MultiReader(body) // hides the length
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, server.URL+"/charges", body)
	require.NoError(t, err)
	r.Header = http.Header{tenantHeader: {"acme"}, idempotent.KeyHeader: {key}, "Content-Type": {p.contentType}}
	got, err := do(server.Client(), r)
	require.NoError(t, err)
	return got
}

// upload is a multipart form with a field and a file. edits are pairs of old and new text.
func upload(boundary string, edits ...string) payload {
	const form = `--%[1]s
Content-Disposition: form-data; name="cents"

5
--%[1]s
Content-Disposition: form-data; name="scan"; filename="a.txt"
Content-Type: text/plain

receipt
--%[1]s--
`
	body := strings.NewReplacer(append(edits, "\n", "\r\n")...).Replace(fmt.Sprintf(form, boundary))
	return payload{contentType: "multipart/form-data; boundary=" + boundary, body: body}
}

func requireUsedKey(t *testing.T, r reply) {
	t.Helper()
	requireProblem(t, http.StatusUnprocessableEntity, "Idempotency-Key is already used", r)
}

func TestParsedForm(t *testing.T) {
	t.Parallel()
	const form = "application/x-www-form-urlencoded"
	s := newShop(t)
	server := s.behind(parseForm, func(w http.ResponseWriter, r *http.Request, _ pgx.Tx) error {
		w.Header().Set("Cents", r.FormValue("cents"))
		return nil
	})
	for _, chunked := range []bool{true, false} {
		key := fmt.Sprint("chunked=", chunked)
		require.Equal(t, "5", payload{form, "cents=5", chunked}.post(t, server, key).header.Get("Cents"))
		requireUsedKey(t, payload{form, "cents=900", chunked}.post(t, server, key))
		require.True(t, payload{form, "cents=5", !chunked}.post(t, server, key).replayed())
	}
}

func TestConsumedBodyIsNeverReplayed(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	server := s.behind(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.CopyN(io.Discard, r.Body, 3) }, charge)
	for key, p := range map[string]payload{
		"whole":        {"application/json", "[5]", true},
		"newline-left": {"application/json", "[5]\n", true},
		"beginning":    {"application/json", "[5,0]", false},
	} {
		require.Equal(t, http.StatusCreated, p.post(t, server, key).status)
		p.body = strings.ReplaceAll(p.body, "5", "9")
		requireUsedKey(t, p.post(t, server, key))
	}
	s.requireCharges(3)
}

func TestShortBodyIsReplayed(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	server := s.behind(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(strings.NewReader(strings.TrimSpace(string(body))))
	}, charge)
	for key, p := range map[string]payload{"rewritten": {"application/json", " [5] ", false}, "none": {chunked: true}} {
		require.Equal(t, http.StatusCreated, p.post(t, server, key).status)
		require.True(t, p.post(t, server, key).replayed(), key)
	}
}

func TestMultipartRetry(t *testing.T) {
	t.Parallel()
	for name, outer := range map[string]http.HandlerFunc{"unread": func(http.ResponseWriter, *http.Request) {}, "parsed": parseForm} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var events atomic.Int32
			s := newShop(t, func(c *txidem.Config) { c.Observer = func(context.Context, txidem.DeliveryEvent) { events.Add(1) } })
			server := s.behind(outer, charge)
			first, retry := upload("one").post(t, server, "k"), upload("two").post(t, server, "k")
			require.Equal(t, http.StatusCreated, retry.status)
			require.True(t, retry.replayed())
			require.Equal(t, first.body, retry.body)
			require.EqualValues(t, 2, events.Load(), "one event per request")
			for old, changed := range map[string]string{
				"5": "900", "cents": "euros", "a.txt": "b.txt", "plain": "html", "receipt": "invoice",
			} {
				requireUsedKey(t, upload("two", old, changed).post(t, server, "k"))
			}
			require.False(t, upload("two", "--two--", "").post(t, server, "k").replayed(), "a truncated body")
			s.requireCharges(1)
		})
	}
}

// The previous release hashes the raw body, and rejects a stored response with a field that it does not know.
func TestMultipartSharesATableWithThePreviousRelease(t *testing.T) {
	t.Parallel()
	type response struct {
		Status int         `json:"status"`
		Header http.Header `json:"header,omitempty"`
		Body   []byte      `json:"body,omitempty"`
	}
	s, p := newShop(t), upload("one")
	previous := func(key string) int {
		sum := sha256.Sum256([]byte("POST \"/charges\"\n" + p.body))
		got, _, err := txidem.ProcessResult(t.Context(), s.guard, idempotent.MessageID("acme", key),
			func(context.Context, pgx.Tx) (response, error) { return response{Status: http.StatusAccepted}, nil },
			txidem.WithFingerprint(sum[:]))
		require.NoError(t, err)
		return got.Status
	}
	server := s.serve(s.keys.Handle(charge))
	previous("old")
	require.Equal(t, http.StatusAccepted, p.post(t, server, "old").status)
	requireUsedKey(t, upload("one", "5", "900").post(t, server, "old"))
	p.post(t, server, "new")
	require.Equal(t, http.StatusCreated, previous("new"))
}

func TestOuterHeadersAreNotReplayed(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	var requests atomic.Int32
	server := s.behind(func(w http.ResponseWriter, _ *http.Request) {
		n := requests.Add(1)
		for _, name := range []string{"Set-Cookie", "Prepended", "Replaced", "Latin"} {
			w.Header().Set(name, fmt.Sprint("outer=", n))
		}
		if n > 1 {
			w.Header().Set("Vary", "Origin")
		}
	}, func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx) error {
		h := w.Header()
		h.Add("Set-Cookie", "cart=1")
		h.Add("Latin", "\xfc")
		h.Add("Vary", "Accept")
		h.Set("Replaced", "own")
		h["Prepended"] = []string{"own", h.Get("Prepended")}
		return nil
	})
	for _, want := range []http.Header{
		{"Set-Cookie": {"outer=1", "cart=1"}, "Prepended": {"own", "outer=1"}, "Replaced": {"own"}, "Vary": {"Accept"}},
		{"Set-Cookie": {"outer=2", "cart=1"}, "Prepended": {"own", "outer=2"}, "Replaced": {"own"}, "Vary": {"Origin", "Accept"}},
		{"Latin": {"outer=3", "\xfc"}},
	} {
		got := post(t, server, "k", "")
		for name, values := range want {
			assert.Equal(t, values, got.header[name], name)
		}
	}
}

func TestRemovedOuterValuesStayRemoved(t *testing.T) {
	t.Parallel()
	server := newShop(t).behind(func(w http.ResponseWriter, _ *http.Request) {
		w.Header()["Set-Cookie"] = []string{"s=1", "k=1"}
		w.Header().Set("Repeated", "a")
	}, func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx) error {
		w.Header().Set("Set-Cookie", "k=1")
		w.Header().Add("Repeated", "a")
		return nil
	})
	for range 2 {
		got := post(t, server, "k", "").header
		assert.Equal(t, []string{"k=1"}, got["Set-Cookie"])
		assert.Equal(t, []string{"a", "a"}, got["Repeated"])
	}
}

func TestEmptyBodyOfUnknownLength(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	for name, outer := range map[string]http.HandlerFunc{
		"unread":  func(http.ResponseWriter, *http.Request) {},
		"drained": func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) },
		"exact":   func(_ http.ResponseWriter, r *http.Request) { _, _ = io.CopyN(io.Discard, r.Body, 3) },
		"limited": func(w http.ResponseWriter, r *http.Request) { r.Body = http.MaxBytesReader(w, r.Body, 10) },
		"restored": func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			r.Body, r.ContentLength = io.NopCloser(strings.NewReader(string(body))), int64(len(body))
		},
	} {
		http1 := s.behind(func(w http.ResponseWriter, r *http.Request) {
			assert.Negative(t, r.ContentLength)
			outer(w, r)
		}, charge)
		http2 := httptest.NewUnstartedServer(http1.Config.Handler)
		http2.EnableHTTP2 = true
		http2.StartTLS()
		t.Cleanup(http2.Close)
		for version, server := range map[string]*httptest.Server{"1": http1, "2": http2} {
			key, empty := name+version, payload{"application/json", "", true}
			require.Equal(t, http.StatusCreated, empty.post(t, server, key).status, key)
			require.True(t, empty.post(t, server, key).replayed(), key)
			requireUsedKey(t, payload{"application/json", "[5]", true}.post(t, server, key))
			requireUsedKey(t, payload{"", "[5]", true}.post(t, server, key))
		}
	}
}
