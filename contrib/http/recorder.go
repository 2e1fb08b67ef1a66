package idempotent

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
)

// MaxAnswer is the maximum size of a response body: 512 KiB. A larger response rolls back the transaction, and the client
// gets 500. Store large content elsewhere and respond with its location.
const MaxAnswer = 512 << 10

var (
	errTooLong  = fmt.Errorf("idempotent: the response body exceeds %d bytes: store it elsewhere and return its location", MaxAnswer)
	errHeldBack = fmt.Errorf("idempotent: cannot flush or hijack a response that is buffered until COMMIT: %w", http.ErrNotSupported)
)

// recorder is the http.ResponseWriter of one run of a handler.
type recorder struct {
	before  http.Header // what was set outside
	header  http.Header
	answer  answer // without a Status: not begun
	tooLong bool
}

func record(before http.Header) *recorder {
	return &recorder{before: before.Clone(), header: before.Clone()}
}

func (rec *recorder) Header() http.Header { return rec.header }

// WriteHeader is that of net/http, and refuses what that would refuse when the answer is stored already. Responses before
// the final one, 1xx, are hints, and are dropped.
func (rec *recorder) WriteHeader(status int) {
	if status < 100 || status > 999 {
		panic(fmt.Sprintf("idempotent: invalid status %d", status))
	}
	if rec.answer.Status == 0 && status >= 200 {
		rec.answer.Status = status
		rec.answer.setHeader(rec.before, rec.header)
	}
}

func (rec *recorder) Write(p []byte) (int, error) {
	rec.WriteHeader(http.StatusOK)
	if len(rec.answer.Body)+len(p) > MaxAnswer {
		rec.tooLong = true
		return 0, errTooLong
	}
	rec.answer.Body = append(rec.answer.Body, p...)
	return len(p), nil
}

// FlushError says why nothing is flushed, to those who ask by http.ResponseController. There is no Flush, which could not.
func (rec *recorder) FlushError() error { return errHeldBack }

// Hijack says why there is no connection to be had.
func (rec *recorder) Hijack() (net.Conn, *bufio.ReadWriter, error) { return nil, nil, errHeldBack }

// failure is the error of a handler, with what it has answered. It has the transaction rolled back.
type failure struct {
	answer answer
	err    error
}

func (f *failure) Error() string { return f.err.Error() }

func (f *failure) Unwrap() error { return f.err }

// end returns the answer of a handler that has returned err, or a *failure.
func (rec *recorder) end(err error) (answer, error) {
	if rec.tooLong {
		return answer{}, &failure{err: errors.Join(err, errTooLong)}
	}
	if err == nil {
		rec.WriteHeader(http.StatusOK)
		if rec.answer.Status < 500 {
			return rec.answer, nil
		}
		err = fmt.Errorf("idempotent: the handler responded with status %d", rec.answer.Status)
	}
	return answer{}, &failure{answer: rec.answer, err: err}
}
