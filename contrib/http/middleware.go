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

// DefaultMaxBody is the length of the longest body of a request, in bytes, when [Config.MaxBody] is zero: a megabyte.
const DefaultMaxBody = 1 << 20

// ReplayedHeader is set to "true" in an answer that was stored, and is given again.
const ReplayedHeader = "Idempotent-Replayed"

// Config says whose keys there are. Only Scope is required.
type Config struct {
	// Scope returns who makes a request, such as the tenant or the account that it was authenticated for. A key counts for
	// one scope: two callers who happen to send the same one have nothing to do with each other, and never see each other's
	// answers. It must not be something that the caller can choose. It is asked for requests with a key. A request for which
	// it is empty is refused with 403; where there is one caller only, return a constant. Required.
	Scope func(*http.Request) string

	// MaxBody is the length of the longest body of a request, in bytes: it is read before the handler runs, since it is a
	// part of what makes a request the same. A longer one is refused with 413. It does not apply to a form that outer
	// middleware has parsed. Default 1 MB ([DefaultMaxBody]).
	MaxBody int64
}

// Middleware gives handlers a transaction, and their answers to every repetition of a request. It is made by [New], and safe
// for concurrent use.
type Middleware struct {
	guard *txidem.Guard
	cfg   Config
}

// New makes a Middleware over a Guard of txidem.New. It returns an error for a Guard that cannot store responses; see
// [txidem.Guard.ValidateResults]. Its Observer receives the errors that clients do not see. The Guard's Consumer
// is the name of the API: a key counts once for all handlers that share it, and no other messages should. Its RequireID
// refuses requests without a key, its InFlightWait is how long a repetition waits for the first request before it is told to
// come back, and its Retention is how long answers are kept.
func New(guard *txidem.Guard, cfg *Config) (*Middleware, error) {
	switch {
	case guard == nil:
		return nil, errors.New("idempotent: New needs a guard, got nil")
	case cfg == nil || cfg.Scope == nil:
		return nil, errors.New("idempotent: Config: Scope is required: it keeps the keys of two callers apart")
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

// Handler does the work of one request through tx, and answers through w. See [Middleware.Handle].
type Handler = func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error

// Handle makes an HTTP handler from h, for whatever methods it is registered.
//
// When h returns nil, its answer is committed with what h wrote through tx, and then given; also one that refuses the
// request, by a status of 4xx. Nothing is stored, and a repetition runs again, when h returns an error, answers with a
// status of 5xx, or leaves a failed statement behind. The client gets what h has answered then, if its status is 400
// or more, and otherwise 500. So a refusal that should undo what h wrote is an answer and an error.
// A panic of h goes on, with nothing stored, and net/http closes the connection.
//
// h may run more than once for a request, each time with a new transaction, a new w, and the whole body in r; see
// txidem.RetryPolicy. r has the context of the transaction, which ends when the client is gone: nothing is stored then,
// unless COMMIT was on its way. tx is a pgx.Tx whose Commit and Rollback are refused.
//
// What h answers is kept in memory until COMMIT has succeeded, up to [MaxAnswer]: w can be neither flushed nor hijacked,
// and has no trailers. Of the header, what h has changed is stored; what was set outside of it is made for each repetition
// anew.
//
// A request without a key runs without protection, unless the Guard has RequireID. Handle panics when h is nil.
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
