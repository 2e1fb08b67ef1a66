package http

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	idempotent "github.com/txidem/txidem-go/contrib/http"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
)

// tenantHeader says who calls. A real service knows that from its authentication.
const tenantHeader = "Tenant"

func tenant(r *http.Request) string { return r.Header.Get(tenantHeader) }

// shop is a service that charges, over a database of its own.
type shop struct {
	t     *testing.T
	db    *testdb.DB
	pool  *pgxpool.Pool
	guard *txidem.Guard
	keys  *idempotent.Middleware
}

func newShop(t *testing.T, change ...func(*txidem.Config)) *shop {
	t.Helper()
	s := &shop{t: t, db: testdb.New(t)}
	s.pool = s.db.Pool(t, func(c *pgxpool.Config) { c.MaxConns = 8 })
	cfg := &txidem.Config{Consumer: "shop"}
	for _, f := range change {
		f(cfg)
	}
	var err error
	s.guard, err = txidem.New(s.pool, cfg)
	require.NoError(t, err)
	s.keys, err = idempotent.New(s.guard, &idempotent.Config{Scope: tenant, MaxBody: 1000})
	require.NoError(t, err)
	t.Cleanup(func() { s.db.Invariant(t) })
	return s
}

// shortWait has a repetition told at once that the first request is at work.
const shortWait = 10 * time.Millisecond

func soon(c *txidem.Config) { c.InFlightWait = shortWait }

// charge writes a row, and answers with its number.
func charge(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	id, err := insert(r.Context(), tx, len(body))
	if err != nil {
		return err
	}
	w.Header().Set("Location", fmt.Sprintf("/charges/%d", id))
	w.WriteHeader(http.StatusCreated)
	_, err = fmt.Fprintf(w, "charge %d of %s", id, body)
	return err
}

func insert(ctx context.Context, tx pgx.Tx, cents int) (id int, err error) {
	err = tx.QueryRow(ctx, `INSERT INTO charges (cents) VALUES ($1) RETURNING id`, cents).Scan(&id)
	return id, err
}

// serve starts the service with one handler for everything.
func (s *shop) serve(h http.Handler) *httptest.Server {
	server := httptest.NewServer(h)
	s.t.Cleanup(server.Close)
	return server
}

// reply is an answer as a client got it.
type reply struct {
	status int
	header http.Header
	body   string
}

func (r reply) replayed() bool { return r.header.Get(idempotent.ReplayedHeader) == "true" }

// post sends a request as a tenant does. An empty key is none.
func post(t *testing.T, server *httptest.Server, key, body string) reply {
	t.Helper()
	r, err := send(t.Context(), server.Client(), server.URL+"/charges", key, body)
	require.NoError(t, err)
	return r
}

func send(ctx context.Context, client *http.Client, url, key, body string) (reply, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return reply{}, err
	}
	r.Header.Set(tenantHeader, "acme")
	r.Header.Set("Content-Type", "application/json")
	if key != "" {
		r.Header.Set(idempotent.KeyHeader, key)
	}
	return do(client, r)
}

func do(client *http.Client, r *http.Request) (reply, error) {
	res, err := client.Do(r)
	if err != nil {
		return reply{}, err
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	return reply{status: res.StatusCode, header: res.Header, body: string(text)}, err
}

func (s *shop) requireCharges(want int) {
	s.t.Helper()
	var got int
	require.NoError(s.t, s.pool.QueryRow(context.Background(), `SELECT count(*) FROM charges`).Scan(&got))
	require.Equal(s.t, want, got, "charges")
}

// requireProblem asserts an answer of the middleware's own.
func requireProblem(t *testing.T, status int, title string, r reply) {
	t.Helper()
	require.Equal(t, status, r.status, r.body)
	require.Equal(t, "application/problem+json", r.header.Get("Content-Type"))
	require.Contains(t, r.body, fmt.Sprintf(`{"status":%d,"title":%q,"detail":`, status, title))
	later := status == http.StatusConflict || status == http.StatusServiceUnavailable
	require.Equal(t, later, r.header.Get("Retry-After") != "")
}
