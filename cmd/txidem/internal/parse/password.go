package parse

import (
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

var keywordPair = regexp.MustCompile(`(?s)[^\s=]+\s*=\s*('(\\.|[^'\\])*'|(\\.|\S)*)`)

// WithoutPassword removes the passwords from a connection string that DSN accepts, and reports whether it had any.
func WithoutPassword(dsn string) (rest string, removed bool) {
	match := postgresURL.FindStringSubmatch(dsn)
	if match == nil {
		return withoutSecrets(rawPairs(dsn), " ")
	}
	scheme, user, password, address := match[1], match[2], match[3], match[4]
	query, removed := withoutSecrets(rawPairs(dsn), "&")
	if user+password != "" {
		user += "@"
	}
	if query != "" {
		query = "?" + query
	}
	return scheme + user + address + query, removed || password != ""
}

func withoutSecrets(pairs []string, separator string) (rest string, removed bool) {
	kept := slices.DeleteFunc(pairs, func(pair string) bool {
		key, _, _ := strings.Cut(pair, "=")
		key, _ = url.PathUnescape(key) // DSN has rejected invalid escapes
		return strings.Contains(key, "password")
	})
	return strings.Join(kept, separator), len(kept) < len(pairs)
}

var (
	urlPassword     = regexp.MustCompile(`(://[^:/\s]*:)\S*@`)
	keywordPassword = regexp.MustCompile(`(?i)(password\s*=\s*)('(\\+.|[^'\\])*'|\S+)`)
)

// Redact masks the passwords of any connection strings in a message, such as one that was given to the wrong flag.
func Redact(message string) string {
	return keywordPassword.ReplaceAllString(urlPassword.ReplaceAllString(message, "${1}xxxxx@"), "${1}xxxxx")
}

// userSeparators in a user name suggest that a password follows.
const userSeparators = ":;"

// RedactUser masks the part of the user name in a connection error that may be a password.
func RedactUser(err error, user string) error {
	i := strings.IndexAny(user, userSeparators)
	if i < 0 {
		return err
	}
	const serverLimit = 63 // PostgreSQL truncates longer names
	masked := user[:i+1] + "xxxxx"
	return errors.New(strings.NewReplacer(user, masked, user[:min(len(user), serverLimit)], masked).Replace(err.Error()))
}
