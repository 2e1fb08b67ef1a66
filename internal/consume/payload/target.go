package payload

import (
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
	return describes(t, outer, inner)
}

// describes decides for a plain struct, by its field names. One shared name proves nothing, because payloads also have
// fields such as "id" and "message".
func describes(t reflect.Type, outer layer, inner []layer) (bool, error) {
	w, fields := outer.wrapper, fieldNames(t)
	inPayload := func(f string) bool { return slices.ContainsFunc(inner, func(l layer) bool { return l.has(f) }) }
	foreign := slices.DeleteFunc(slices.Clone(fields), func(f string) bool { return outer.has(f) || containsFold(w.optional, f) })
	switch {
	case slices.ContainsFunc(foreign, inPayload) && (w.remedy == "" || !containsFold(fields, w.content)):
		return false, nil
	case slices.ContainsFunc(fields, func(f string) bool { return slices.Contains(w.signature, f) }):
		return true, nil
	case len(foreign) > 0:
		return false, nil
	case w.remedy != "" || containsFold(fields, w.content) || !slices.ContainsFunc(fields, inPayload):
		return true, nil
	case len(slices.DeleteFunc(fields, inPayload)) == 0:
		return false, nil
	}
	return false, fmt.Errorf("the body is %s, and %s matches both it and its payload: use a type with a %q field", w.name, t, w.content)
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
