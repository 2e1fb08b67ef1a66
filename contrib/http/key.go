package idempotent

import (
	"net/http"
	"strings"

	"github.com/txidem/txidem-go/internal/scopedid"
)

// KeyHeader is the request header that carries the idempotency key.
const KeyHeader = "Idempotency-Key"

// maxKey is the length of the longest key, in bytes.
const maxKey = 255

// MessageID returns the message id under which a key is recorded, for use with methods such as [txidem.Guard.Forget]. The id
// starts with the key, so time-ordered keys stay ordered. It ends with a fixed-length hash of the scope, so no choice of key
// can produce another scope's id.
func MessageID(scope, key string) string { return scopedid.New(scope, key) }

// KeyOf returns the key in an id made by [MessageID]. Use it in your own txidem.Config.MessageTime, which receives the id;
// txidem.TimeOfUUIDv7 and TimeOfULID find the key themselves.
func KeyOf(messageID string) string { return scopedid.Key(messageID) }

// keyIn returns the key of a request, or "" when it has none. ok is false for what cannot be one.
func keyIn(h http.Header) (key string, ok bool) {
	values := h.Values(KeyHeader)
	if len(values) == 0 {
		return "", true
	}
	if len(values) > 1 {
		return "", false
	}
	key, quoted := strings.CutPrefix(strings.TrimSpace(values[0]), `"`)
	if quoted {
		key, ok = unquote(key)
	} else {
		ok = !strings.ContainsAny(key, ` ",;\`)
	}
	return key, ok && key != "" && len(key) <= maxKey && printable(key)
}

// unquote reads the rest of a string of RFC 9651, behind its first quote. Nothing may follow it.
func unquote(s string) (string, bool) {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case '"':
			return b.String(), i == len(s)-1
		case '\\':
			if i++; i == len(s) || s[i] != '"' && s[i] != '\\' {
				return "", false
			}
		}
		b.WriteByte(s[i])
	}
	return "", false
}

// printable reports whether s is of ASCII, without control characters: all that a string of RFC 9651 can have.
func printable(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })
}
