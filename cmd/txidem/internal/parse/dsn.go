package parse

import (
	"errors"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// No error repeats a part of the connection string: in a malformed one, any part can be the password.
var (
	errScheme = errors.New("a URL must begin with postgres:// or postgresql://, without quotes or spaces before it")
	errSyntax = errors.New("check its settings, and write the special characters of a password as %XX in a URL, or quote it")
	errAtSign = errors.New("it has an @ in an unexpected place: in a password or name, write @ as %40 and / as %2F")
	errKey    = errors.New("it has an unknown keyword: use host, port, dbname, user, password and sslmode, in lower case")
	errValue  = errors.New("one setting runs into another: look for an empty value, a line break, or a wrong separator " +
		"(spaces between key=value pairs, & in a URL)")
)

var (
	// postgresURL captures the scheme, user, password, hosts with path, and query, split as libpq does.
	postgresURL = regexp.MustCompile(`(?s)^(postgres(?:ql)?://)(?:([^:@/]*)(:[^@/]*)?@)?([^?]*)(?:\?(.*))?$`)
	otherURL    = regexp.MustCompile(`^[^=]*:/`)

	settingName = regexp.MustCompile(`^[\pL_][\pL\d_$.]*$`)

	// foreignKeyword matches what other drivers call the connection keywords. None of them is a server setting.
	foreignKeyword = regexp.MustCompile(
		`(?i)^(pg)?(host(name|addr)?|server|addr(ess)?|port|db(name)?|database|user(name)?|uid|pass(word|wd)?|pwd|sslmode)$`)

	// swallowed matches a value that contains another setting, or a whole URL.
	swallowed = regexp.MustCompile(`(?i)(^|[\s;,&?])(host|port|dbname|user|password|pwd)=|postgres(ql)?://|://[^/]*:.*@`)
)

// IsURL reports whether text is a PostgreSQL connection URL.
func IsURL(text string) bool { return postgresURL.MatchString(text) }

// DSN reads a connection URL or key=value pairs, completed from PGHOST and the like.
//
// It is stricter than pgx, which takes any unknown key for a server setting. To pgx, pgx5://app:secret@db?sslmode=disable is
// one such pair without a host, which it sends to the default server.
func DSN(text string) (*pgxpool.Config, error) {
	switch url := postgresURL.FindStringSubmatch(text); {
	case url != nil && strings.Contains(url[4], "@"):
		return nil, errAtSign
	case url == nil && otherURL.MatchString(text):
		return nil, errScheme
	case text != "" && strings.TrimSpace(text) == "":
		return nil, errors.New("it is blank")
	}
	config, err := pgxpool.ParseConfig(text)
	var file *fs.PathError
	switch {
	case errors.As(err, &file) && !swallowed.MatchString(file.Path):
		return nil, file
	case err != nil:
		return nil, errSyntax
	default:
		return config, checkSettings(&config.ConnConfig.Config)
	}
}

func checkSettings(c *pgconn.Config) error {
	for key := range c.RuntimeParams {
		if !settingName.MatchString(key) || foreignKeyword.MatchString(key) {
			return errKey
		}
	}
	hosts := []string{c.Host}
	for _, fallback := range c.Fallbacks {
		hosts = append(hosts, fallback.Host)
	}
	names := append([]string{c.User, c.Database}, hosts...)
	values := slices.AppendSeq(append([]string{c.Password}, names...), maps.Values(c.RuntimeParams))
	if slices.ContainsFunc(values, swallowed.MatchString) || slices.ContainsFunc(hosts, malformedHost) ||
		strings.ContainsFunc(strings.Join(names, ""), unicode.IsControl) {
		return errValue
	}
	return nil
}

func malformedHost(host string) bool {
	network, _ := pgconn.NetworkAddress(host, 0)
	return network == "tcp" && strings.ContainsAny(host, `@=;/" `)
}
