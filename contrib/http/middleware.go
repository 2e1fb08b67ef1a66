package idempotent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/txidem"
)

// DefaultMaxBody is the default for [Config.MaxBody]: 1 MiB.
const DefaultMaxBody = 1 << 20

// ReplayedHeader is the response header that is set to "true" when a stored response is replayed.
const ReplayedHeader = "Idempotent-Replayed"

// Config configures a [Middleware]. Only Scope is required.
type Config struct {
	// Scope identifies the caller, such as the authenticated tenant or account. Keys are separate for each scope, so callers
	// that send the same key never see each other's responses. Do not return a value that the client can choose. Scope is
	// called only for requests with a key, and an empty result rejects the request with 403. If there is only one caller,
	// return a constant. Required.
	Scope func(*http.Request) string

	// MaxBody is the maximum size of a request body, in bytes. The body is buffered before the handler runs so that retries
	// can be compared with it. A larger body is rejected with 413. The limit does not apply to a form that outer middleware
	// has parsed. Default 1 MiB ([DefaultMaxBody]).
	MaxBody int64
}

// Middleware runs handlers in a transaction and replays their responses to retried requests. Create one with [New]. It is
// safe for concurrent use.
type Middleware struct {
	guard *txidem.Guard
	cfg   Config
}

// New creates a Middleware from a guard returned by [txidem.New]. It returns an error if cfg is invalid or the guard cannot
// store responses; see [txidem.Guard.ValidateResults]. These settings of the guard apply:
//
//   - Consumer names the API. All its handlers share one set of keys. Do not use it for other messages.
//   - RequireID rejects requests that have no key.
//   - InFlightWait is how long a retry waits for the original request before it gets 409.
//   - Retention is how long responses are kept.
//   - Observer receives the underlying errors, which are not sent to clients.
func New(guard *txidem.Guard, cfg *Config) (*Middleware, error) {
	switch {
	case guard == nil:
		return nil, errors.New("idempotent: New needs a guard, got nil")
	case cfg == nil || cfg.Scope == nil:
		return nil, errors.New("idempotent: Config: Scope is required: set it to a function that identifies the caller")
	case cfg.MaxBody < 0:
		return nil, errors.New("idempotent: Config: MaxBody is negative")
	}
	if err := guard.ValidateResults(); err != nil {
		return nil, fmt.Errorf("idempotent: the guard cannot store responses: %w", err)
	}
	m := &Middleware{guard: guard, cfg: *cfg}
	m.cfg.MaxBody = cmp.Or(m.cfg.MaxBody, DefaultMaxBody)
	return m, nil
}

// Handler processes one request in tx and writes the response to w. See [Middleware.Handle].
type Handler = func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error

// Handle wraps h as an HTTP handler. It treats all request methods alike, and panics if h is nil.
//
// If h returns nil with a status below 500, the response is committed together with h's writes and then sent. This includes
// 4xx responses. The transaction is rolled back, and a retry runs h again, if h returns an error, responds with 5xx, or
// leaves the transaction aborted by a failed statement. The client then receives h's response if its status is at least 400,
// and 500 otherwise. To reject a request and discard its writes, write the response and also return an error. A panic in h
// rolls back and propagates to net/http, which closes the connection.
//
// h may run several times for one request (see [txidem.RetryPolicy]), each time with a new transaction, a new w and an
// unread body. r's context is canceled when the client disconnects, which rolls back the transaction unless COMMIT was
// already sent. tx.Commit and tx.Rollback return an error.
//
// The response is buffered, up to [MaxAnswer] bytes, until COMMIT succeeds, so w does not support flushing, hijacking or
// trailers. Only h's changes to the headers are stored; outer middleware sets its own again on each retry.
//
// A request without a key runs without deduplication, unless the guard has RequireID.
func (m *Middleware) Handle(h Handler) http.HandlerFunc {
	if h == nil {
		panic("idempotent: Handle needs a handler, got nil")
	}
	return func(w http.ResponseWriter, r *http.Request) {
		c, refused := m.read(w, r)
		if refused != nil {
			refused.send(w)
			return
		}
		given, outcome, err := m.process(w.Header(), c, h)
		if err != nil {
			fail(w, c, err)
			return
		}
		if outcome == txidem.Duplicate {
			w.Header().Set(ReplayedHeader, "true")
		}
		given.send(w)
	}
}

// process returns the answer that is stored for a request. outside is the header as it was before h.
func (m *Middleware) process(outside http.Header, c *call, h Handler) (answer, txidem.Outcome, error) {
	var last answer
	run := func(ctx context.Context, tx pgx.Tx) (_ answer, err error) {
		rec := record(outside)
		last, err = rec.end(h(rec, c.request(ctx), tx))
		if err == nil && c.parts != nil {
			last.add(c.partsNote())
		}
		return last, err
	}
	given, outcome, err := txidem.ProcessResult(c.r.Context(), m.guard, c.id, run, c.options()...)
	if errors.Is(err, txidem.ErrTxAborted) {
		err = &failure{answer: last, err: err} // h knew that a statement had failed, answered to it, and returned nil
	}
	return given, outcome, err
}
