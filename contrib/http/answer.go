package idempotent

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"
)

// answer is what is stored of a response. The previous release rejects unknown fields, so additions go into a [note].
type answer struct {
	Status int         `json:"status"`
	Header http.Header `json:"header,omitempty"` // what the handler has changed; without values: removed
	Body   []byte      `json:"body,omitempty"`

	// Raw is the part of the header that JSON has no room for: values in Latin-1, such as the name of a file.
	Raw map[string][][]byte `json:"raw,omitempty"`
}

// note is metadata of an answer. It is stored as the removal of a header field whose name is invalid, and so has no effect on
// a release that does not know it.
type note string

func (a *answer) add(n note) { a.Header[":"+string(n)] = nil }

func (a *answer) has(n note) bool {
	_, found := a.Header[":"+string(n)]
	return found
}

// outerNote says at which index outer middleware's values of a field go among the handler's. Without it they are replaced.
func outerNote(name string, index int) note { return note(fmt.Sprintf("outer %s %d", name, index)) }

// setHeader stores the handler's changes to the header: the values that it added to a field, or the whole field if it removed
// a value of outer middleware.
func (a *answer) setHeader(before, after http.Header) {
	a.Header = http.Header{}
	for name := range before {
		if _, found := after[name]; !found {
			a.Header[name] = nil
		}
	}
	for name, values := range after {
		outer := before[name]
		if slices.Equal(values, outer) {
			continue
		}
		own, extended := without(values, outer)
		a.setField(name, own)
		if extended {
			a.add(outerNote(name, slices.IndexFunc(values, func(value string) bool { return slices.Contains(outer, value) })))
		} else if len(outer) == 0 && (name == "Set-Cookie" || name == "Vary") { // middleware adds these to some responses only
			a.add(outerNote(name, 0))
		}
	}
}

// without returns a copy of values. If they include every outer value, it omits those and reports whether there were any.
func without(values, outer []string) (own []string, extended bool) {
	own = slices.Clone(values)
	for _, value := range outer {
		i := slices.Index(own, value)
		if i < 0 {
			return slices.Clone(values), false
		}
		own = slices.Delete(own, i, i+1)
	}
	return own, len(outer) > 0
}

func (a *answer) setField(name string, values []string) {
	if utf8.ValidString(strings.Join(values, " ")) {
		a.Header[name] = values
		return
	}
	if a.Raw == nil {
		a.Raw = map[string][][]byte{}
	}
	for _, value := range values {
		a.Raw[name] = append(a.Raw[name], []byte(value))
	}
}

// send gives the answer. A client that is gone by now can repeat its request.
func (a *answer) send(w http.ResponseWriter) {
	for name, values := range a.Header {
		a.sendField(w.Header(), name, values)
	}
	for name, raw := range a.Raw {
		values := make([]string, len(raw))
		for i, value := range raw {
			values[i] = string(value)
		}
		a.sendField(w.Header(), name, values)
	}
	w.WriteHeader(a.Status)
	_, _ = w.Write(a.Body) //nolint:gosec // what the handler has answered, for whom it has answered it
}

func (a *answer) sendField(header http.Header, name string, values []string) {
	for i := 0; i <= len(values) && len(header[name]) > 0; i++ {
		if a.has(outerNote(name, i)) {
			values = slices.Concat(values[:i], header[name], values[i:])
			break
		}
	}
	if len(values) == 0 {
		header.Del(name)
		return
	}
	header[name] = values
}
