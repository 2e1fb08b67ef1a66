package http

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	idempotent "github.com/txidem/txidem-go/contrib/http"
	"github.com/txidem/txidem-go/txidem"
)

// A repetition gets the status, header and body of the first answer; what is set outside the handler is its own.
func TestRepetitionGetsTheAnswer(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	var requests atomic.Int32
	server := s.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := requests.Add(1)
		w.Header().Set("Request", strings.Repeat("I", int(n)))
		w.Header().Set("Vary", "Origin")
		w.Header().Set("Draft", "yes")
		s.keys.Handle(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
			w.Header().Add("Vary", "Accept")
			w.Header().Del("Draft")
			return charge(w, r, tx)
		})(w, r)
	}))
	first, second := post(t, server, "k", "1 €"), post(t, server, "k", "1 €")
	require.Equal(t, http.StatusCreated, first.status)
	require.Equal(t, "charge 1 of 1 €", first.body)
	require.False(t, first.replayed())
	require.True(t, second.replayed())
	require.Equal(t, []string{"I"}, first.header["Request"])
	require.Equal(t, []string{"II"}, second.header["Request"])
	for _, name := range []string{"Location", "Vary", "Draft", "Content-Type"} {
		require.Equal(t, first.header[name], second.header[name], name)
	}
	require.Equal(t, []string{"Origin", "Accept"}, second.header["Vary"])
	require.Empty(t, second.header["Draft"])
	require.Equal(t, first.status, second.status)
	require.Equal(t, first.body, second.body)
	s.requireCharges(1)

	require.NoError(t, s.guard.Forget(t.Context(), idempotent.MessageID("acme", "k")))
	require.Equal(t, "charge 2 of 1 €", post(t, server, "k", "1 €").body)
}

// What a handler makes of a request decides whether it is stored, and what the client gets.
func TestWhatIsStored(t *testing.T) {
	t.Parallel()
	broken := errors.New("secret")
	for name, c := range map[string]struct {
		answer int // 0: none
		err    error
		breaks bool // a statement fails, and the handler knows what that means
		want   int
		stored bool
	}{
		"nothing":                     {want: 200, stored: true},
		"no content":                  {answer: 204, want: 204, stored: true},
		"refused":                     {answer: 402, want: 402, stored: true},
		"refused by the database":     {answer: 409, breaks: true, want: 409},
		"success after a lost effect": {answer: 201, breaks: true, want: 500},
		"trouble":                     {answer: 502, want: 502},
		"error":                       {err: broken, want: 500},
		"error after success":         {answer: 201, err: broken, want: 500},
		"refused by an error":         {answer: 409, err: broken, want: 409},
		"error of its own 5xx":        {answer: 503, err: broken, want: 503},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			server := s.serve(s.keys.Handle(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
				if _, err := insert(r.Context(), tx, 1); err != nil {
					return err
				}
				if c.breaks {
					_, err := tx.Exec(r.Context(), `INSERT INTO charges (id) OVERRIDING SYSTEM VALUE SELECT id FROM charges`)
					require.ErrorContains(t, err, "23505")
				}
				if c.answer != 0 {
					w.WriteHeader(c.answer)
				}
				return c.err
			}))
			require.Equal(t, c.want, post(t, server, "k", "").status)
			again := post(t, server, "k", "")
			require.Equal(t, c.want, again.status)
			require.Equal(t, c.stored, again.replayed())
			require.NotContains(t, again.body, "secret")
			s.requireCharges(map[bool]int{true: 1}[c.stored])
		})
	}
}

// A handler that runs again after a conflict has the whole request, and an answer that begins anew.
func TestEachRunBeginsAnew(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	runs := 0
	server := s.serve(s.keys.Handle(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		if runs++; runs == 1 {
			w.Header().Set("Left", "over")
			_ = charge(w, r, tx)
			return &pgconn.PgError{Code: "40001"}
		}
		return charge(w, r, tx)
	}))
	got := post(t, server, "k", "all")
	require.Equal(t, http.StatusCreated, got.status)
	require.Equal(t, 2, runs)
	require.Regexp(t, `^charge \d+ of all$`, got.body)
	require.Empty(t, got.header["Left"])
	s.requireCharges(1)
}

// Nothing is promised that COMMIT refuses.
func TestAnswerIsHeldBackUntilCommit(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	server := s.serve(s.keys.Handle(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		if _, err := tx.Exec(r.Context(), `INSERT INTO charges (parent) VALUES (-1)`); err != nil {
			return err
		}
		w.WriteHeader(http.StatusCreated)
		return nil
	}))
	requireProblem(t, http.StatusServiceUnavailable, "Answer is not available", post(t, server, "k", ""))
	s.requireCharges(0)
}

// Without a key there is no protection, or no service.
func TestWithoutKey(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	server := s.serve(s.keys.Handle(charge))
	for range 2 {
		require.False(t, post(t, server, "", "1").replayed())
	}
	s.requireCharges(2)

	strict := newShop(t, func(c *txidem.Config) { c.RequireID = true })
	requireProblem(t, http.StatusBadRequest, "Idempotency-Key is missing",
		post(t, strict.serve(strict.keys.Handle(charge)), "", "1"))
	strict.requireCharges(0)
}

// A header need not be UTF-8, and JSON has to be.
func TestHeaderInLatin1(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	const name = "attachment; filename=\"caf\xe9.pdf\""
	server := s.serve(s.keys.Handle(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		w.Header().Set("Content-Disposition", name)
		return charge(w, r, tx)
	}))
	for range 2 {
		given := post(t, server, "k", "1")
		require.Equal(t, http.StatusCreated, given.status)
		require.Equal(t, []string{name}, given.header["Content-Disposition"])
	}
	s.requireCharges(1)
}

// Tests of handlers make requests by http.NewRequest, which leaves out a body that is empty.
func TestRequestWithoutBody(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "/charges", nil)
	require.NoError(t, err)
	r.Header.Set(tenantHeader, "acme")
	r.Header.Set(idempotent.KeyHeader, "k")
	w := httptest.NewRecorder()
	s.keys.Handle(charge)(w, r)
	require.Equal(t, http.StatusCreated, w.Code)
}
