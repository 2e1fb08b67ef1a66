package consume

import (
	"context"
	"fmt"
	"maps"

	"github.com/txidem/txidem-go/internal/consume/payload"
	"github.com/txidem/txidem-go/txidem"
)

type undecodableError struct{ error }

func (e undecodableError) Unwrap() error { return e.error }

// Undecodable marks the error of a message that has no usable body. It is permanent.
func Undecodable(err error) error { return txidem.Permanent(undecodableError{err}) }

// JSON implements the JSON function of the adapter named pkg. open returns the body of the broker's message and a map of its
// headers that may be modified. Its error is returned unchanged.
func JSON[B, M any](
	pkg string, open func(B) ([]byte, txidem.Headers, error), handle func(context.Context, M) error,
) func(context.Context, B) error {
	if handle == nil {
		panic(pkg + ": JSON needs a handler")
	}
	return func(ctx context.Context, raw B) error {
		body, headers, err := open(raw)
		if err != nil {
			return err
		}
		m, headers, err := Decode[M](pkg, body, headers)
		if err != nil {
			return err
		}
		return handle(txidem.ContextWithHeaders(ctx, headers), m)
	}
}

// Decode decodes a body, adds the attributes of its envelope to the headers, and passes them to a txidem.HeaderReader.
func Decode[M any](pkg string, body []byte, headers txidem.Headers) (M, txidem.Headers, error) {
	m, attributes, err := payload.Decode[M](body)
	if err != nil {
		return m, nil, Undecodable(fmt.Errorf("%s: read the body as JSON: %w", pkg, err))
	}
	if headers == nil {
		headers = txidem.Headers{}
	}
	maps.Copy(headers, attributes)
	if reader, ok := any(&m).(txidem.HeaderReader); ok {
		reader.ReadHeaders(headers)
	} else if reader, ok := any(m).(txidem.HeaderReader); ok { // M is a pointer
		reader.ReadHeaders(headers)
	}
	return m, headers, nil
}
