// Package msgid validates and prints message ids, and reads the time from those that contain one.
package msgid

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// MaxConsumer is the longest consumer name, in bytes. It keeps the largest key far below the limit of an index entry.
const MaxConsumer = 255

// Validate returns an error if PostgreSQL could not store s verbatim in a key column. The error's text has no subject.
func Validate(s string, maxBytes int) error {
	switch {
	case s == "":
		return errors.New("is empty")
	case len(s) > maxBytes:
		return fmt.Errorf("has %d bytes: at most %d are allowed", len(s), maxBytes)
	case strings.IndexByte(s, 0) >= 0:
		return errors.New("contains a NUL byte, which PostgreSQL text cannot hold")
	case !utf8.ValidString(s):
		return errors.New("is not valid UTF-8")
	default:
		return nil
	}
}

// Truncate shortens an id to fit a log line.
func Truncate(id string) string {
	const maxBytes = 64
	if len(id) <= maxBytes {
		return id
	}
	return strings.ToValidUTF8(id[:maxBytes], "") + "…"
}
