package envelope

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// unknown holds the members of an object that this package does not know, in the order of the body, as compact JSON with a
// comma before each. It is a string so that Meta and DeadLetter compare by value.
type unknown string

// appendMember appends a member in the format of unknown.
func appendMember(members []byte, key string, value json.RawMessage) ([]byte, error) {
	quoted, err := marshalText(key)
	if err != nil {
		return nil, err
	}
	buf := bytes.NewBuffer(fmt.Appendf(members, ",%s:", quoted))
	err = json.Compact(buf, value)
	return buf.Bytes(), err
}

// withUnknown writes an object of this package, and behind its own members those that it does not know.
func withUnknown(known any, more unknown) (json.RawMessage, error) {
	own, err := marshalText(known)
	if err != nil {
		return nil, err
	}
	open := bytes.TrimSuffix(own, []byte("}")) // never empty: every object here has members of its own
	return append(open, more+"}"...), nil
}

// marshalText is json.Marshal without its escapes for HTML.
func marshalText(v any) ([]byte, error) {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(buf.Bytes(), []byte("\n")), nil
}
