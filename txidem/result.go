package txidem

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/pgerr"
)

// MaxResult is the length of the longest result that [ProcessResult] stores, in bytes: a megabyte.
const MaxResult = 1 << 20

// ResultError says why the result of a message cannot be stored, or cannot be given to a duplicate. It is not [Retryable].
type ResultError struct {
	ID      string // the message id, verbatim
	Problem string // what is wrong
	Err     error  // the codec's own error, or nil
}

func (e *ResultError) Error() string {
	text := fmt.Sprintf("txidem: the result of id %s %s", shown(e.ID), e.Problem)
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

func (e *ResultError) Unwrap() error { return e.Err }

// ResultCodec turns results into bytes and back. Unmarshal has to refuse what does not fit v: a duplicate would have an
// answer with holes in it otherwise.
type ResultCodec interface {
	Marshal(v any) ([]byte, error)
	Unmarshal(data []byte, v any) error
}

// WithResultCodec has [ProcessResult] store results in another form than JSON, such as that of protocol buffers.
func WithResultCodec(c ResultCodec) Option { return option(func(o *options) { o.codec = c }) }

// WithFingerprintFallback lets [ProcessResult] accept a duplicate whose fingerprint differs, for messages that can be encoded
// in more than one way. matches receives the encoded result that is stored for the id, and reports whether it belongs to this
// message. If not, the error is [ErrFingerprintMismatch] as usual. Other entry points ignore the option.
func WithFingerprintFallback(matches func(result []byte) bool) Option {
	return option(func(o *options) { o.fallback = matches })
}

// ProcessResult is [Guard.Process] for a command that is answered: what fn returns is stored with the record, in the
// transaction of fn, and every duplicate is given it, for as long as the record is kept. A client that repeats its request,
// since the answer was lost, has the same one.
//
// The result is stored as JSON, of a megabyte at most ([MaxResult]), or by [WithResultCodec]. One that is larger, or cannot
// be encoded and read back, is a [*ResultError], and nothing of the message is stored. So is the result for a duplicate when
// the message was processed by another method, without one, or when R has changed so that a field would be added, lost or
// altered.
//
// Every caller, the first included, gets the value that was read back: unexported fields are zero, invalid UTF-8 is U+FFFD,
// and in an any a struct is a map and a number a float64. If that would round a number, such as an id above 2^53, all
// those numbers are json.Number instead.
//
// fn can use SET LOCAL ROLE. The result is then stored under the role that made the claim, which takes two more round trips,
// and deferred triggers still see fn's role. A role set inside a database function is detected when the Guard is first denied
// the write, and that delivery runs fn again.
//
// ProcessResult needs the columns of version 3 of package migrations, and UPDATE on the table. During a move to a
// partitioned table, it needs both on [Config.Former] too.
func ProcessResult[R any](
	ctx context.Context, g *Guard, id string, fn func(context.Context, pgx.Tx) (R, error), opts ...Option,
) (R, Outcome, error) {
	var result, none R
	if fn == nil {
		return none, 0, handlertx.Setup("txidem: ProcessResult needs a handler, got nil")
	}
	form := resultForm[R]{id: id, codec: collect(nil, opts).codec}
	outcome, err := g.processResult(ctx, id, func(ctx context.Context, tx pgx.Tx) (data []byte, err error) {
		if result, err = fn(ctx, tx); err != nil || id == "" {
			return nil, err
		}
		data, result, err = form.encode(result)
		return data, err
	}, func(stored []byte) (err error) {
		result, err = form.decode(stored)
		return err
	}, opts)
	if err != nil {
		return none, 0, err
	}
	return result, outcome, nil
}

// processResult processes a message whose handler returns what is to be stored. read is given what is stored, unless that is
// what the handler has just returned.
func (g *Guard) processResult(
	ctx context.Context, id string, fn func(context.Context, pgx.Tx) ([]byte, error), read func([]byte) error, opts []Option,
) (Outcome, error) {
	s := &single{g: g, message: message{id: id}, read: read}
	s.fn = func(ctx context.Context, tx pgx.Tx) error {
		data, err := fn(ctx, tx)
		if err != nil || !s.hasID {
			return err
		}
		return g.storeResult(ctx, tx, &s.message, data)
	}
	r := run{mode: s}
	return r.observed(ctx, s, opts)
}

// deliverResult delivers a message of ProcessResult, and reads the stored result if it finds a record.
func (s *single) deliverResult(ctx context.Context, r *run, fallback func([]byte) bool) (Outcome, error) {
	if err := s.g.extended("results"); err != nil {
		return 0, err
	}
	res := r.deliver(ctx)
	var mismatch error
	if s.mismatched && fallback != nil {
		// Confirm the duplicate without the fingerprint. If the record is gone by then, none may be made without one.
		mismatch, s.print = res.err, nil
		s.fn = func(context.Context, pgx.Tx) error { return s.g.keyed(errResultGone, s.id) }
		res = r.deliver(ctx)
	}
	if res.err != nil || !s.found {
		return res.outcome, res.err
	}
	switch stored, err := s.g.loadResult(ctx, &s.message); {
	case err != nil:
		return 0, err
	case mismatch != nil && (stored == nil || !fallback(stored)):
		return 0, mismatch
	case stored == nil:
		return 0, Permanent(&ResultError{ID: s.id, Problem: "is not there: it was processed without one"})
	default:
		return res.outcome, s.read(stored)
	}
}

func (g *Guard) storeResult(ctx context.Context, tx pgx.Tx, m *message, data []byte) error {
	err := g.roles.Run(ctx, tx, func() error {
		tag, err := tx.Exec(ctx, g.results.Store, append(g.key(m), data)...)
		if err == nil && tag.RowsAffected() == 0 {
			return handlertx.RowMissing(g.keyed(ErrNoRecord, m.id))
		}
		return err
	})
	switch {
	case pgerr.State(err) == pgerr.AbortedTransaction, err != nil && lost(tx):
		return nil // the handler has hidden a failure, or the connection is lost: COMMIT finds it, and its cause
	case err != nil:
		return g.explain(ctx, "store the result", err)
	default:
		return nil
	}
}

// lost reports whether a statement of the handler's transaction has lost the connection. To ask its Conn would look as if
// the handler had used that.
func lost(tx pgx.Tx) bool {
	handed, ok := tx.(*handlertx.Tx)
	return ok && handed.Use().Lost != nil
}

// errResultGone: the message was forgotten, or has expired, between the claim that found it and the look at its result.
var errResultGone = errors.New("txidem: the record has just been removed: have the message redelivered")

// loadResult returns nil for a message that was processed without a result.
func (g *Guard) loadResult(ctx context.Context, m *message) (data []byte, err error) {
	ctx, cancel := withGrace(ctx)
	defer cancel()
	err = g.withRetry(ctx, func(s session) error {
		return s.query(ctx, g.results.Load, g.key(m), func(row scanner) error { return row.Scan(&data) })
	})
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, g.keyed(errResultGone, m.id)
	case err != nil:
		return nil, g.explain(ctx, "read the result", err)
	default:
		return data, nil
	}
}

// resultForm is how the results of a message are stored.
type resultForm[R any] struct {
	id    string
	codec ResultCodec // nil for JSON
}

// encode also returns what a duplicate will read, so that everybody has the same answer.
func (f resultForm[R]) encode(result R) (data []byte, read R, err error) {
	if f.codec == nil {
		data, read, err = encodeJSON(result)
	} else {
		data, err = f.codec.Marshal(result)
	}
	switch {
	case err != nil:
		return nil, read, f.refuse("cannot be encoded", err)
	case len(data) > MaxResult:
		return nil, read, f.refuse(fmt.Sprintf("has %d bytes, and at most %d are stored: store it elsewhere, and return where",
			len(data), MaxResult), nil)
	case f.codec == nil:
		return data, read, nil
	case data == nil:
		data = []byte{} // NULL is none
	}
	read, err = f.decode(data)
	return data, read, err
}

func (f resultForm[R]) decode(data []byte) (result R, err error) {
	if f.codec == nil {
		_, err = jsonComparison{}.decode(data, &result)
	} else {
		err = f.codec.Unmarshal(data, &result)
	}
	if err != nil {
		return result, f.refuse(fmt.Sprintf("does not fit into a %s", reflect.TypeFor[R]()), err)
	}
	return result, nil
}

func (f resultForm[R]) refuse(problem string, err error) error {
	return Permanent(&ResultError{ID: f.id, Problem: problem, Err: err})
}
