// Package resultjson encodes stored results as JSON, and rejects a type that would not read them back exactly.
package resultjson

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"reflect"
	"slices"

	"github.com/txidem/txidem-go/internal/msgid"
)

// Encode returns the text to store for a result, and the value that a duplicate will read from it. The text is the
// encoding of that value, so reading it with the same type reproduces it byte for byte, which the previous release requires.
// That release cannot read a result that needs json.Number.
func Encode[R any](result R, maxBytes int) (data []byte, read R, err error) {
	original, err := json.Marshal(&result) // through a pointer, for MarshalJSON methods with a pointer receiver
	switch {
	case err != nil:
		return nil, read, err
	case len(original) > maxBytes:
		return original, read, nil // the caller rejects it
	case string(original) == "{}" && allHidden(result):
		return nil, read, fmt.Errorf("%T has no exported fields", result)
	}
	data, err = comparison{nullIsMissing: true}.decode(original, &read)
	return data, read, err
}

// Decode reads a stored result. It fails if R would add, lose or alter a field.
func Decode[R any](data []byte) (result R, err error) {
	_, err = comparison{}.decode(data, &result)
	return result, err
}

// allHidden reports whether v is a struct with fields, none of which JSON encodes.
func allHidden(v any) bool {
	s := reflect.Indirect(reflect.ValueOf(v))
	if _, own := v.(json.Marshaler); own || s.Kind() != reflect.Struct || s.NumField() == 0 {
		return false
	}
	return !slices.ContainsFunc(reflect.VisibleFields(s.Type()), reflect.StructField.IsExported)
}

// comparison compares JSON by value: the order of members, escapes and the notation of numbers do not count.
type comparison struct {
	// nullIsMissing is for new results, where omitempty drops a nil pointer in an interface only once it has been decoded.
	// For a stored result, the same difference means that its type has changed.
	nullIsMissing bool
}

// decode reads data into v and returns the encoding of v. It fails if the two differ. Numbers in an any are float64,
// unless that would round one of them.
func (c comparison) decode(data []byte, v any) ([]byte, error) {
	again, err := c.decodeWith(json.Unmarshal, data, v)
	if err != nil && json.Valid(data) {
		reflect.ValueOf(v).Elem().SetZero()
		return c.decodeWith(unmarshalExactly, data, v)
	}
	return again, err
}

func unmarshalExactly(data []byte, v any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	return decoder.Decode(v)
}

func (c comparison) decodeWith(unmarshal func([]byte, any) error, data []byte, v any) ([]byte, error) {
	if err := unmarshal(data, v); err != nil {
		return nil, err
	}
	again, err := json.Marshal(v)
	if err != nil || bytes.Equal(data, again) {
		return again, err
	}
	var values [2]any
	for i, text := range [][]byte{data, again} {
		if err := unmarshalExactly(text, &values[i]); err != nil {
			return nil, err
		}
	}
	if !c.equal(values[0], values[1]) {
		return nil, fmt.Errorf("it would become %s: use a type that holds every field and number exactly", msgid.Truncate(string(again)))
	}
	return again, nil
}

func (c comparison) equal(a, b any) bool {
	switch a := a.(type) {
	case map[string]any:
		b, ok := b.(map[string]any)
		return ok && maps.EqualFunc(c.members(a), c.members(b), c.equal)
	case []any:
		b, ok := b.([]any)
		return ok && slices.EqualFunc(a, b, c.equal)
	case json.Number:
		b, ok := b.(json.Number)
		return ok && (a == b || sameNumber(a, b))
	default:
		return a == b
	}
}

func (c comparison) members(object map[string]any) map[string]any {
	maps.DeleteFunc(object, func(_ string, v any) bool { return v == nil && c.nullIsMissing })
	return object
}

func sameNumber(a, b json.Number) bool {
	x, xOK := new(big.Rat).SetString(a.String())
	y, yOK := new(big.Rat).SetString(b.String())
	return xOK && yOK && x.Cmp(y) == 0
}
