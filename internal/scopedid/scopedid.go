// Package scopedid defines the message ids of contrib/http: a key, "@", and a hash of the key's scope. The format is stored,
// and must not change.
package scopedid

import (
	"crypto/sha256"
	"encoding/base64"
	"strings"
)

// New returns the id of a key within a scope.
func New(scope, key string) string {
	sum := sha256.Sum256([]byte(scope))
	return key + "@" + base64.RawURLEncoding.EncodeToString(sum[:])
}

// Key returns the key of an id made by [New], and any other id unchanged.
func Key(id string) string {
	at := strings.LastIndexByte(id, '@')
	if at < 0 {
		return id
	}
	if sum, err := base64.RawURLEncoding.DecodeString(id[at+1:]); err != nil || len(sum) != sha256.Size {
		return id
	}
	return id[:at]
}
