package payload

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// readsWrapper reports whether M was written for the wrapper outer rather than for one of the layers inside it.
func readsWrapper[M any](outer layer, inner []layer) (bool, error) {
	t := indirect(reflect.TypeFor[M]())
	if t.Kind() != reflect.Struct {
		_, err := try[M](outer.body)
		return err == nil, nil
	}
	if reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return probe[M](outer, inner), nil
	}
	return describes[M](t, outer, inner)
}

// describes decides for a plain struct, by its field names. One shared name proves nothing, because payloads also have
// fields such as "id" and "message".
func describes[M any](t reflect.Type, outer layer, inner []layer) (bool, error) {
	w, m := outer.wrapper, match(t, outer, inner)
	if w.remedy != "" {
		return m.readsRejected(outer, inner[0]), nil
	}
	switch {
	case m.payload > 0 && m.signed && m.wrapper > 0:
		return fillsMore[M](outer, inner)
	case m.payload > 0:
		return false, nil
	case m.signed && m.wrapper == 0 && m.both > 1 && m.neither > 0: // or a payload that omits a field
		return false, ambiguous[M](w)
	case m.signed:
		return true, nil
	case m.neither > 0:
		return false, nil
	case m.content || m.both+m.bothOptional == 0:
		return true, nil
	case m.wrapper == 0:
		return false, nil
	}
	return false, ambiguous[M](w)
}

// overlap counts the fields of a struct by where their names occur.
type overlap struct {
	wrapper, payload, both, neither int
	bothOptional                    int  // in the payload, and optional but absent in the wrapper
	signed, content                 bool // a field is in the wrapper's signature, or is its content
}

func match(t reflect.Type, outer layer, inner []layer) (m overlap) {
	w := outer.wrapper
	for _, f := range fieldNames(t) {
		m.signed, m.content = m.signed || slices.Contains(w.signature, f), m.content || strings.EqualFold(f, w.content)
		inPayload := slices.ContainsFunc(inner, func(l layer) bool { return l.has(f) })
		switch optional := containsFold(w.optional, f); {
		case inPayload && outer.has(f):
			m.both++
		case inPayload && optional:
			m.bothOptional++
		case inPayload:
			m.payload++
		case outer.has(f) || optional:
			m.wrapper++
		default:
			m.neither++
		}
	}
	return m
}

// readsRejected decides for a wrapper that is never unwrapped. An event without a payload object is itself the message if it
// has most of the fields.
func (m overlap) readsRejected(outer, content layer) bool {
	if m.payload > 0 {
		return m.content && m.signed
	}
	bare := outer.wrapper.content != "" && content.members == nil && !outer.has("data_base64") &&
		!bytes.HasPrefix(content.body, []byte(`"`))
	return m.signed || m.neither == 0 || bare && m.wrapper > m.neither
}

// fillsMore decides for a struct with fields of both the wrapper and the payload.
func fillsMore[M any](outer layer, inner []layer) (bool, error) {
	whole, wholeErr := try[M](outer.body)
	payload, payloadErr := decodeLayers[M](inner)
	more := filled(reflect.ValueOf(whole)) - filled(reflect.ValueOf(payload))
	if wholeErr == nil && (payloadErr != nil || more == 0) {
		return false, ambiguous[M](outer.wrapper)
	}
	return wholeErr == nil && more > 0, nil
}

func ambiguous[M any](w *wrapper) error {
	return fmt.Errorf("the body is %s, and %s matches both it and its payload: use a type with a %q field and no payload fields",
		w.name, reflect.TypeFor[M](), w.content)
}

// namesAField reports whether the struct M has a field for a member of l.
func namesAField[M any](l layer) bool {
	return slices.ContainsFunc(fieldNames(indirect(reflect.TypeFor[M]())), l.has)
}

// probe decides for a struct with an UnmarshalJSON, by experiment: M reads the wrapper if blanking the signature changes
// the result, and the payload alone does not set more fields.
func probe[M any](outer layer, inner []layer) bool {
	whole, wholeErr := unmarshalWithout[M](outer, nil)
	blank, blankErr := unmarshalWithout[M](outer, outer.wrapper.signature)
	if wholeErr != nil {
		return blankErr == nil || blankErr.Error() != wholeErr.Error()
	}
	if blankErr == nil && reflect.DeepEqual(whole, blank) {
		return false
	}
	payload, err := try[M](inner[len(inner)-1].body)
	return err != nil || filled(reflect.ValueOf(payload)) <= filled(reflect.ValueOf(whole))
}

// unmarshalWithout decodes l with the named members set to null.
func unmarshalWithout[M any](l layer, keys []string) (m M, err error) {
	members := maps.Clone(l.members)
	for _, key := range keys {
		if members[key] != nil {
			members[key] = json.RawMessage("null")
		}
	}
	body, err := json.Marshal(members)
	if err != nil {
		return m, err
	}
	return try[M](body)
}

// try turns a panic into an error: M's UnmarshalJSON need not expect the bodies that probe makes up.
func try[M any](body []byte) (m M, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	return unmarshal[M](body)
}

// filled counts the non-zero fields of a struct and the structs in it. Any other value counts as one.
func filled(v reflect.Value) (n int) {
	if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
		return 1
	}
	for i := range v.NumField() {
		if f := v.Field(i); f.Kind() == reflect.Struct {
			n += filled(f)
		} else if !f.IsZero() {
			n++
		}
	}
	return n
}

// fieldNames returns the member names that encoding/json reads into the struct t.
func fieldNames(t reflect.Type) (names []string) {
	var opaque []int // the index of the last field whose own fields are not promoted
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		hidden := opaque != nil && len(f.Index) > len(opaque) && slices.Equal(f.Index[:len(opaque)], opaque)
		if hidden || f.Anonymous && name == "" && indirect(f.Type).Kind() == reflect.Struct {
			continue
		}
		opaque = f.Index
		if name != "-" && (f.IsExported() || f.Anonymous) {
			names = append(names, cmp.Or(name, f.Name))
		}
	}
	return names
}

func indirect(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

func containsFold(names []string, name string) bool {
	return slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, name) })
}
