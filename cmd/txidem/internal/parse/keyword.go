package parse

import (
	"regexp"
	"slices"
	"strings"
)

var (
	settingName = regexp.MustCompile(`^[\pL_][\pL\d_$.]*$`)

	// foreignKeyword matches what other drivers call the connection keywords. None of them is a server setting.
	foreignKeyword = regexp.MustCompile(
		`(?i)^(pg)?(host(name|addr)?|server|addr(ess)?|port|db(name)?|database|user(name)?|uid|pass(word|wd)?|pwd|sslmode)$`)

	connectionKeywords = []string{
		"host", "hostname", "port", "dbname", "database", "user", "username", "password", "passwd", "passfile", "service",
		"sslmode", "sslcert", "sslkey", "sslrootcert", "sslpassword", "connect_timeout", "target_session_attrs",
	}
)

// isServerSetting reports whether a key that pgx does not know can be a server setting, rather than a mistaken keyword.
func isServerSetting(key string) bool {
	return settingName.MatchString(key) && !foreignKeyword.MatchString(key) &&
		!slices.ContainsFunc(connectionKeywords, func(keyword string) bool { return nearMiss(strings.ToLower(key), keyword) })
}

// nearMiss reports whether two words are equal after removing at most one letter from each. That covers a missing, extra,
// wrong or transposed letter.
func nearMiss(a, b string) bool {
	without := func(word string, i int) string { return word[:i] + word[min(i+1, len(word)):] }
	for i := range len(a) + 1 {
		for j := range len(b) + 1 {
			if without(a, i) == without(b, j) {
				return true
			}
		}
	}
	return false
}
