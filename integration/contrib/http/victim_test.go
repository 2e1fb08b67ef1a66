package http

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	idempotent "github.com/txidem/txidem-go/contrib/http"
	"github.com/txidem/txidem-go/integration/harness/child"
	"github.com/txidem/txidem-go/txidem"
)

// The environment of a victim: this very test binary, as a service that is there to be killed.
const (
	envDSN   = "IDEMPOTENT_TEST_DSN"
	envPoint = "IDEMPOTENT_TEST_POINT"
)

// The points at which the first request that comes there stays until the victim is killed.
const (
	inHandler    = "handler" // the charge is written
	beforeAnswer = "answer"  // it is committed, and nothing of the answer is on its way
)

// victim serves until its standard input ends, which it does when the test is gone. It says on standard output where it
// listens, and when a request has come to the point.
func victim(dsn, point string) {
	pool, err := pgxpool.New(context.Background(), dsn)
	if err != nil {
		panic(err)
	}
	guard, err := txidem.New(pool, &txidem.Config{Consumer: "shop", InFlightWait: shortWait})
	if err != nil {
		panic(err)
	}
	keys, err := idempotent.New(guard, &idempotent.Config{Scope: tenant})
	if err != nil {
		panic(err)
	}
	var come atomic.Bool
	stay := func(here string) {
		if here == point && come.CompareAndSwap(false, true) {
			fmt.Println("at")
			select {}
		}
	}
	handle := keys.Handle(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		err := charge(w, r, tx)
		stay(inHandler)
		return err
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handle(&late{ResponseWriter: w, stay: stay}, r)
	}))
	fmt.Println(server.URL)
	child.UntilOrphaned()
	os.Exit(1)
}

// late holds up an answer that is given for the first time.
type late struct {
	http.ResponseWriter
	stay func(point string)
}

func (l *late) WriteHeader(status int) {
	if status == http.StatusCreated && l.Header().Get(idempotent.ReplayedHeader) == "" {
		l.stay(beforeAnswer)
	}
	l.ResponseWriter.WriteHeader(status)
}

// startVictim returns where it listens, a channel that is closed when a request is at the point, and what kills it.
func startVictim(t *testing.T, dsn, point string) (url string, at <-chan struct{}, kill func()) {
	t.Helper()
	p, out := child.Listen(t, child.Again(envDSN+"="+dsn, envPoint+"="+point))
	lines := bufio.NewScanner(out)
	require.True(t, lines.Scan(), "the victim says where it listens")
	url = lines.Text()
	reached := make(chan struct{})
	go func() {
		if lines.Scan() {
			close(reached)
		}
	}()
	return url, reached, p.Kill
}
