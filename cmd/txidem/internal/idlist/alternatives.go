package idlist

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

const quotes = "\"'`“”‘’"

var (
	columnSeparator = regexp.MustCompile(`[,;\t│|]`)
	colorCode       = regexp.MustCompile(`\x1b\[[\d;]*[mK]`)
)

// Alternatives returns the other ids that a line may stand for: the line and each of its columns, without padding, quotes,
// color codes or decomposed accents. They only serve to diagnose a list, because ids are compared verbatim.
func Alternatives(line string) []string {
	if !strings.ContainsFunc(line, mayDecorate) {
		return nil
	}
	var all []string
	plain := colorCode.ReplaceAllString(line, "")
	// psql -At separates columns by | and does not quote an id that contains another separator.
	fields := slices.Concat([]string{plain}, strings.Split(plain, "|"), columnSeparator.Split(plain, -1))
	for _, field := range slices.Compact(fields) {
		trimmed := strings.TrimFunc(field, isPadding)
		bare := strings.TrimFunc(field, func(r rune) bool { return isPadding(r) || strings.ContainsRune(quotes+",;|[]", r) })
		for _, id := range []string{trimmed, unquote(strings.TrimSuffix(trimmed, ",")), bare, norm.NFC.String(bare)} {
			if id != line && Check(id) == nil && !slices.Contains(all, id) {
				all = append(all, id)
			}
		}
	}
	return all
}

// mayDecorate is a quick test for characters that may be padding, a quote or a separator.
func mayDecorate(r rune) bool { return r <= ',' || r >= '|' || r == ';' || r == '`' }

func isPadding(r rune) bool { return unicode.IsSpace(r) || !unicode.IsGraphic(r) }

// unquote decodes a JSON, CSV or SQL string, or a spreadsheet's ="text". It returns "" for anything else.
func unquote(field string) (id string) {
	field = strings.TrimPrefix(field, "=")
	if json.Unmarshal([]byte(field), &id) == nil {
		return id
	}
	for _, mark := range []string{`"`, `'`} {
		if len(field) > 1 && strings.HasPrefix(field, mark) && strings.HasSuffix(field, mark) {
			return strings.ReplaceAll(field[1:len(field)-1], mark+mark, mark)
		}
	}
	return ""
}
