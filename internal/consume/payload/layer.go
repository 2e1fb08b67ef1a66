package payload

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// maxLayers bounds the work per body, since each layer is parsed separately.
const maxLayers = 8

// layer is a body, or the content of a wrapper.
type layer struct {
	body    []byte
	members map[string]json.RawMessage // nil unless body is an object that had to be inspected
	wrapper *wrapper                   // nil for a payload
}

// peel returns the layers of body, outermost first. The last one is not a wrapper.
func peel(body []byte) ([]layer, error) {
	var layers []layer
	for depth := range maxLayers {
		l := layer{body: bytes.TrimPrefix(body, []byte("\ufeff"))}
		if depth > 0 || slices.ContainsFunc(wrappers, l.hints) {
			l.inspect()
		}
		layers = append(layers, l)
		if l.wrapper == nil {
			return layers, nil
		}
		body = l.content()
	}
	return nil, fmt.Errorf("the body has %d or more nested envelopes: look for a forwarding loop", maxLayers)
}

func (l *layer) inspect() {
	if !utf8.Valid(l.body) || json.Unmarshal(l.body, &l.members) != nil {
		return // unmarshal reports what is wrong, if anything
	}
	if i := slices.IndexFunc(wrappers, l.is); i >= 0 {
		l.wrapper = wrappers[i]
	}
}

func (l *layer) hints(w *wrapper) bool { return bytes.Contains(l.body, []byte(w.hint)) }

func (l *layer) is(w *wrapper) bool {
	if w.exact && len(l.members) != len(w.required) {
		return false
	}
	return !slices.ContainsFunc(w.required, func(key string) bool { return l.members[key] == nil }) && l.hints(w)
}

// has reports whether encoding/json would find a member for the named field.
func (l *layer) has(field string) bool {
	for key := range l.members {
		if strings.EqualFold(key, field) {
			return true
		}
	}
	return false
}

func (l *layer) content() []byte {
	raw := l.members[l.wrapper.content]
	var text string
	if l.wrapper == sns && json.Unmarshal(raw, &text) == nil {
		return []byte(text)
	}
	return raw
}

// snsAttributes returns the message attributes as raw message delivery would. The innermost value of a name wins.
func snsAttributes(layers []layer) (attributes map[string][]string) {
	for _, l := range layers {
		var found map[string]struct{ Type, Value string }
		if l.wrapper != sns || json.Unmarshal(l.members["MessageAttributes"], &found) != nil {
			continue
		}
		if attributes == nil {
			attributes = make(map[string][]string, len(found))
		}
		for name, a := range found {
			if decoded, err := base64.StdEncoding.DecodeString(a.Value); err == nil && strings.HasPrefix(a.Type, "Binary") {
				a.Value = string(decoded)
			}
			attributes[name] = []string{a.Value}
		}
	}
	return attributes
}
