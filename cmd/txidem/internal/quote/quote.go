// Package quote makes untrusted text safe to print to a terminal and to paste into a shell or psql.
package quote

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// hidden reports whether a terminal would interpret r or show nothing for it: control characters, line separators,
// direction overrides and the like. Invalid UTF-8 counts too.
func hidden(r rune) bool { return r < ' ' || r > '~' && (r == utf8.RuneError || !strconv.IsGraphic(r)) }

// escapeHidden replaces each hidden character of s with what escape returns for its bytes.
func escapeHidden(s string, escape func(char string) string) string {
	if !strings.ContainsFunc(s, hidden) {
		return s
	}
	var b strings.Builder
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if hidden(r) {
			b.WriteString(escape(s[:size]))
		} else {
			b.WriteString(s[:size])
		}
		s = s[size:]
	}
	return b.String()
}

// Terminal returns s as one line, with hidden characters written as Go escapes.
func Terminal(s string) string {
	return escapeHidden(s, func(char string) string { return strings.Trim(strconv.QuoteToASCII(char), `"`) })
}

// JSON escapes the hidden characters that encoding/json leaves in a document. The decoded value does not change.
func JSON(document string) string {
	return escapeHidden(document, func(char string) string {
		if char == "\n" { // only occurs between values
			return char
		}
		return each(`\u%04x`, utf16.Encode([]rune(char)))
	})
}

var plainWord = regexp.MustCompile(`^[\w./-][\w./:=,@+-]*$`)

// Shell returns a command line that a POSIX shell splits into exactly these words. A word with hidden characters uses
// $'...', which bash and zsh support.
func Shell(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		switch {
		case plainWord.MatchString(word):
			quoted[i] = word
		case strings.ContainsFunc(word, hidden):
			word = strings.NewReplacer(`\`, `\134`, `'`, `\047`).Replace(word)
			quoted[i] = "$'" + escapeHidden(word, func(char string) string { return each(`\%03o`, []byte(char)) }) + "'"
		default:
			quoted[i] = "'" + strings.ReplaceAll(word, `'`, `'\''`) + "'"
		}
	}
	return strings.Join(quoted, " ")
}

var quotedSQL = regexp.MustCompile(`("[^"]*")+|E?('[^']*')+`)

// SQL rewrites the quoted names and literals of a statement that contain hidden characters with Unicode escapes, so that the
// statement is one printable line with the same meaning.
func SQL(statement string) string {
	return quotedSQL.ReplaceAllStringFunc(statement, func(token string) string {
		if !strings.ContainsFunc(token, hidden) {
			return token
		}
		token, backslashesDoubled := strings.CutPrefix(token, "E")
		if !backslashesDoubled {
			token = strings.ReplaceAll(token, `\`, `\\`)
		}
		return "U&" + escapeHidden(token, func(char string) string { return each(`\+%06X`, []rune(char)) })
	})
}

func each[T byte | uint16 | rune](format string, units []T) string {
	var b strings.Builder
	for _, unit := range units {
		fmt.Fprintf(&b, format, unit)
	}
	return b.String()
}
