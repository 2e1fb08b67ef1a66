package parse

import (
	"errors"
	"io/fs"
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
	errSyntax = errors.New("syntax error or invalid value: percent-encode special characters in a URL, and quote " +
		"them in key=value pairs")
	errAtSign = errors.New("unexpected @: in a password or name, write @ as %40 and / as %2F")
	errKey    = errors.New("unknown keyword: use lowercase libpq keywords, such as host, port, dbname, user, password and sslmode")
	errUser   = errors.New("the user name appears to contain the password: separate them with an unescaped colon, or pass a " +
		"name that contains : or ; as ?user=name")
	errValue = errors.New("a value appears to contain another setting: check for an empty value, a line break or a wrong " +
		"separator (use spaces between key=value pairs, and & in a URL); quote or escape the value if it is correct")
)

var (
	// postgresURL captures the scheme, user, password, hosts with path, and query, split as libpq does.
	postgresURL = regexp.MustCompile(`(?s)^(postgres(?:ql)?://)(?:([^:@/]*)(:[^@/]*)?@)?([^?]*)(?:\?(.*))?$`)
	otherURL    = regexp.MustCompile(`^[^=]*:/`)

	// evidentHost matches a URL's host that cannot be mistaken for a user name and the start of a password.
	evidentHost = regexp.MustCompile(`^(localhost|\d+(\.\d+){3}|\[.*\])(:\d+)?$|:[56]432$`)

	escapedCharacter = regexp.MustCompile(`(?s)\\.`)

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
	url := postgresURL.FindStringSubmatch(text)
	switch {
	case url != nil && strayAtSign(url[2], url[3], url[4]):
		return nil, errAtSign
	case url == nil && otherURL.MatchString(text):
		return nil, errScheme
	case text != "" && strings.TrimSpace(text) == "":
		return nil, errors.New("the connection string is blank")
	}
	config, err := pgxpool.ParseConfig(text)
	var file *fs.PathError
	switch {
	case errors.As(err, &file) && !swallowed.MatchString(file.Path):
		return nil, file
	case err != nil:
		return nil, errSyntax
	case url != nil && url[2] != "" && config.ConnConfig.Password == "" && strings.ContainsAny(config.ConnConfig.User, userSeparators):
		return nil, errUser
	case slices.ContainsFunc(rawPairs(text), runsOn):
		return nil, errValue
	default:
		return config, checkSettings(&config.ConnConfig.Config)
	}
}

// strayAtSign reports whether an @ in a URL's hosts or path may end a password, rather than belong to the database name.
func strayAtSign(user, password, address string) bool {
	hosts, database, _ := strings.Cut(address, "/")
	switch {
	case !strings.Contains(address, "@"):
		return false
	case strings.Contains(hosts, "@") || strings.ContainsAny(database, "/:"):
		return true
	case user != "" && strings.ContainsAny(hosts, ".:"):
		return false
	default:
		return strings.Contains(password+hosts, ":") && !evidentHost.MatchString(hosts)
	}
}

// rawPairs returns the key=value pairs of a connection string as they were written.
func rawPairs(dsn string) []string {
	if url := postgresURL.FindStringSubmatch(dsn); url != nil {
		return strings.Split(url[5], "&")
	}
	return keywordPair.FindAllString(dsn, -1)
}

// runsOn reports whether the value of a raw pair contains another setting that is neither quoted nor escaped.
func runsOn(pair string) bool {
	_, value, _ := strings.Cut(pair, "=")
	return !strings.HasPrefix(strings.TrimSpace(value), "'") && swallowed.MatchString(escapedCharacter.ReplaceAllString(value, "_"))
}

// checkSettings checks the keys, and the values that connection errors print.
func checkSettings(c *pgconn.Config) error {
	for key := range c.RuntimeParams {
		if !isServerSetting(key) {
			return errKey
		}
	}
	hosts := []string{c.Host}
	for _, fallback := range c.Fallbacks {
		hosts = append(hosts, fallback.Host)
	}
	names := append([]string{c.User, c.Database}, hosts...)
	if slices.ContainsFunc(names, swallowed.MatchString) || slices.ContainsFunc(hosts, malformedHost) ||
		strings.ContainsFunc(strings.Join(names, ""), unicode.IsControl) {
		return errValue
	}
	return nil
}

func malformedHost(host string) bool {
	network, _ := pgconn.NetworkAddress(host, 0)
	return network == "tcp" && strings.ContainsAny(host, `@=;/" `)
}
