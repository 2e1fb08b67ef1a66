package idempotent

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/txidem/txidem-go/txidem"
)

// call is a request that was read, so that it can be handed to its handler again.
type call struct {
	id   string // of the message; "" without a key
	r    *http.Request
	body []byte

	fingerprint []byte
	parts       []byte // the hash of a multipart body without its boundary, or nil
	unverified  bool   // the body was consumed, so the request cannot be compared with another
}

// read takes in a request, or says why it is refused.
func (m *Middleware) read(w http.ResponseWriter, r *http.Request) (*call, *problem) {
	c := &call{r: r}
	key, ok := keyIn(r.Header)
	if !ok {
		return nil, &malformedKey
	}
	if key != "" {
		scope := m.cfg.Scope(r)
		if scope == "" {
			return nil, &unknownCaller
		}
		c.id = MessageID(scope, key)
	}
	body := r.Body
	if body == nil {
		body = http.NoBody // a request that a test has made by http.NewRequest
	}
	var err error
	c.body, err = io.ReadAll(http.MaxBytesReader(w, body, m.cfg.MaxBody))
	var tooLong *http.MaxBytesError
	switch {
	case errors.As(err, &tooLong):
		return nil, &longBody
	case err != nil:
		return nil, &brokenBody
	case len(c.body) == 0 && r.ContentLength > 0 && len(r.PostForm) == 0 && !c.hasMultipartForm():
		return nil, &spentBody
	case c.id != "" && c.identify() != nil:
		return nil, &spentBody
	default:
		return c, nil
	}
}

// options returns what tells a retry of the request from another request with its key.
func (c *call) options() []txidem.Option {
	opts := []txidem.Option{txidem.WithFingerprint(c.fingerprint)}
	if c.parts != nil {
		opts = append(opts, txidem.WithFingerprintFallback(c.sameParts))
	}
	return opts
}

// request returns the request for one run of the handler.
func (c *call) request(ctx context.Context) *http.Request {
	r := c.r.WithContext(ctx)
	r.Body = io.NopCloser(bytes.NewReader(c.body))
	return r
}
