// Package payload decodes JSON message bodies for the broker adapters.
//
// encoding/json ignores unknown members, so a payload inside a wrapper would decode to a zero-valued message, which a
// consumer would process and acknowledge. This package unwraps or rejects the wrappers that it knows.
package payload

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"unicode/utf8"
)

// Decode reads body into an M. It removes SNS and EventBridge envelopes and rejects other known wrappers, unless M reads
// the wrapper itself. attributes holds the SNS message attributes, if any.
//
// Errors are permanent and come with zero results. For a wrapped body, M's UnmarshalJSON may be called several times.
func Decode[M any](body []byte) (m M, attributes map[string][]string, err error) {
	layers, err := peel(body)
	if err != nil {
		return m, nil, err
	}
	decoded, err := decodeLayers[M](layers)
	if err != nil {
		return m, nil, err
	}
	return decoded, snsAttributes(layers), nil
}

// decodeLayers decodes the outermost layer that M describes.
func decodeLayers[M any](layers []layer) (m M, err error) {
	outer, inner := layers[0], layers[1:]
	if outer.wrapper == nil {
		return unmarshal[M](outer.body)
	}
	keep, err := readsWrapper[M](outer, inner)
	switch {
	case err != nil:
		return m, err
	case keep:
		return unmarshal[M](outer.body)
	case outer.wrapper.remedy != "":
		return m, fmt.Errorf("the body is %s, which %T does not read: %s", outer.wrapper.name, m, outer.wrapper.remedy)
	}
	m, err = decodeLayers[M](inner)
	if err == nil && filled(reflect.ValueOf(m)) == 0 && !namesAField[M](inner[len(inner)-1]) {
		err = fmt.Errorf("the payload sets no field of %T: check which events are routed to this queue", m)
	}
	if err != nil {
		return m, fmt.Errorf("inside %s: %w", outer.wrapper.name, err)
	}
	return m, nil
}

// unmarshal is json.Unmarshal, but rejects the bodies that it would silently misread.
func unmarshal[M any](body []byte) (m M, err error) {
	if err := json.Unmarshal(body, &m); err != nil {
		return m, fmt.Errorf("%s: %w", diagnose(body), err)
	}
	if !utf8.Valid(body) && reflect.TypeFor[M]() != reflect.TypeFor[json.RawMessage]() {
		// encoding/json replaces each invalid byte with U+FFFD, which can make different ids equal.
		return m, errors.New("the body is not valid UTF-8, and may be Latin-1 or Windows-1252: make the producer send UTF-8")
	}
	if string(bytes.TrimSpace(body)) == "null" && !acceptsNull(reflect.ValueOf(&m).Elem()) {
		return m, errors.New("the body is JSON null: check the producer, which probably encoded a nil value")
	}
	return m, nil
}

// acceptsNull reports whether v, decoded from null, is a message. Go encodes nil maps and slices as null.
func acceptsNull(v reflect.Value) bool {
	return !v.IsZero() || v.Kind() == reflect.Map || v.Kind() == reflect.Slice || v.Kind() == reflect.Interface
}
