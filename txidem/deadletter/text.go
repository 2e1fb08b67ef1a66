package deadletter

import (
	"regexp"
	"strings"
)

// The limits of the text columns, in bytes.
const (
	maxName    = 1024
	maxError   = 8192
	maxPattern = 200
)

// storable returns text that a text column accepts.
func storable(text string, limit int) string {
	text = strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", "\uFFFD"), "\uFFFD")
	return strings.ToValidUTF8(text[:min(len(text), limit)], "")
}

// numbered matches the words with a digit, which are mostly ids and amounts, and a SQLSTATE with its label.
var numbered = regexp.MustCompile(`SQLSTATE \w{5}|[\pL\pN_-]*\pN[\pL\pN_-]*`)

// pattern returns [Group.Pattern] for an error's text.
func pattern(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(storable(text, maxError)), "\n")
	return storable(numbered.ReplaceAllStringFunc(line, func(word string) string {
		if strings.HasPrefix(word, "SQLSTATE ") {
			return word
		}
		return "#"
	}), maxPattern)
}
