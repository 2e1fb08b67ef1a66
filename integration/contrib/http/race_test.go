package http

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	idempotent "github.com/txidem/txidem-go/contrib/http"
)

// gate stops a handler in its first run.
type gate struct {
	entered chan struct{}
	open    chan struct{}
}

func newGate() *gate { return &gate{entered: make(chan struct{}, 1), open: make(chan struct{})} }

// hold charges, and answers when the gate is open or the request is over.
func (g *gate) hold(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
	if err := charge(w, r, tx); err != nil {
		return err
	}
	g.entered <- struct{}{}
	select {
	case <-g.open:
		return nil
	case <-r.Context().Done():
		return r.Context().Err()
	}
}

// The loser of a race for a key is told to come back while the winner runs, and then gets its answer.
func TestLoserOfARace(t *testing.T) {
	t.Parallel()
	s, g := newShop(t, soon), newGate()
	server := s.serve(s.keys.Handle(g.hold))
	winner := make(chan reply)
	go func() {
		r, _ := send(t.Context(), server.Client(), server.URL+"/charges", "k", "1")
		winner <- r
	}()
	<-g.entered
	for range 3 {
		got := post(t, server, "k", "1")
		requireProblem(t, http.StatusConflict, "A request is outstanding for this Idempotency-Key", got)
		require.Equal(t, "1", got.header.Get("Retry-After"))
	}
	close(g.open)
	first := <-winner
	require.Equal(t, http.StatusCreated, first.status)
	again := post(t, server, "k", "1")
	require.True(t, again.replayed())
	require.Equal(t, first.body, again.body)
	s.requireCharges(1)
}

// A client that goes away takes its request along, and its key is free.
func TestClientIsGone(t *testing.T) {
	t.Parallel()
	s, g := newShop(t), newGate()
	over := make(chan struct{}, 1)
	server := s.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.keys.Handle(g.hold)(w, r)
		over <- struct{}{}
	}))
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		<-g.entered
		cancel()
	}()
	_, err := send(ctx, server.Client(), server.URL+"/charges", "k", "1")
	require.ErrorIs(t, err, context.Canceled)
	<-over
	s.requireCharges(0)
	close(g.open)
	require.False(t, post(t, server, "k", "1").replayed())
	s.requireCharges(1)
}

// A request that is over before its handler has answered is a 503, and its key is free.
func TestDeadline(t *testing.T) {
	t.Parallel()
	s, g := newShop(t), newGate()
	late := true
	server := s.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		if late {
			go func() {
				<-g.entered
				cancel()
			}()
		}
		s.keys.Handle(g.hold)(w, r.WithContext(ctx))
	}))
	requireProblem(t, http.StatusServiceUnavailable, "Answer is not available", post(t, server, "k", "1"))
	s.requireCharges(0)
	late = false
	close(g.open)
	require.False(t, post(t, server, "k", "1").replayed())
	s.requireCharges(1)
}

// A panic goes on to whoever deals with it, and frees the key.
func TestPanic(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	var caught any
	server := s.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			if caught = recover(); caught != nil {
				w.WriteHeader(http.StatusTeapot)
			}
		}()
		s.keys.Handle(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
			if err := charge(w, r, tx); err != nil || r.URL.Query().Has("calm") {
				return err
			}
			panic("poison")
		})(w, r)
	}))
	require.Equal(t, http.StatusTeapot, post(t, server, "k", "1").status)
	require.Equal(t, "poison", caught)
	s.requireCharges(0)
	got, err := send(t.Context(), server.Client(), server.URL+"/charges?calm", "k", "1")
	require.NoError(t, err)
	require.Equal(t, http.StatusCreated, got.status)
}

// What cannot be stored is refused, and so is a request of which too little is known.
func TestRefusals(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	var heldBack []error
	server := s.serve(s.keys.Handle(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		if err := charge(w, r, tx); err != nil || !r.URL.Query().Has("stream") {
			_, _ = io.WriteString(w, strings.Repeat("x", idempotent.MaxAnswer))
			return err
		}
		c := http.NewResponseController(w)
		_, _, err := c.Hijack()
		heldBack = []error{c.Flush(), err}
		return err
	}))
	requireProblem(t, http.StatusInternalServerError, "Request failed", post(t, server, "long", ""))
	got, err := send(t.Context(), server.Client(), server.URL+"?stream", "stream", "")
	require.NoError(t, err)
	requireProblem(t, http.StatusInternalServerError, "Request failed", got)
	for _, err := range heldBack {
		require.ErrorIs(t, err, http.ErrNotSupported)
		require.ErrorContains(t, err, "buffered until COMMIT")
	}
	requireProblem(t, http.StatusRequestEntityTooLarge, "Request is too large", post(t, server, "k", strings.Repeat("x", 1001)))

	careless := s.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.ReadAll(r.Body)
		s.keys.Handle(charge)(w, r)
	}))
	requireProblem(t, http.StatusInternalServerError, "Request was read before", post(t, careless, "k", "1"))
	s.requireCharges(0)
}
