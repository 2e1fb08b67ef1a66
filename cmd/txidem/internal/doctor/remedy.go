package doctor

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/txidem"
)

// right are the values that settings should have. Timeouts get one that is long enough, see timeoutFor.
var right = map[string]string{
	"fsync":                          "on",
	"full_page_writes":               "on",
	"synchronous_commit":             "on",
	"client_encoding":                "UTF8",
	"default_transaction_read_only":  "off",
	"default_transaction_deferrable": "off",
}

// repairs are the statements that put a table right, by the name of what is wrong with it.
var repairs = map[string][]string{
	"unlogged":     {`ALTER TABLE {table} SET LOGGED; -- blocks deliveries while it rewrites the table`},
	"row_security": {`ALTER TABLE {table} DISABLE ROW LEVEL SECURITY; -- or ALTER ROLE {role} BYPASSRLS;`},
	"key":          {`CREATE UNIQUE INDEX CONCURRENTLY ON {table} ({key}); -- fails if the table already contains duplicates`},
	"collation": {`ALTER TABLE {table} ALTER message_id TYPE text COLLATE "C", ALTER consumer TYPE text COLLATE "C"; ` +
		`-- blocks deliveries while it rebuilds the index`},
	"privileges":         {`GRANT USAGE ON SCHEMA {schema} TO {role};`, `GRANT {rights} ON {table} TO {role};`},
	"standby_hidden":     {`GRANT pg_read_all_stats TO {role};`},
	"further_privileges": {`GRANT UPDATE, DELETE ON {table} TO {role};`},
}

// cure is what helps against a finding: statements or commands to run, or a text for what no statement changes.
type cure struct {
	text       string // begins with the end of the sentence before
	statements []string
	commands   []string
}

// typing is a cure by statements.
func typing(statements ...string) cure { return cure{statements: statements} }

// reload has a server read what ALTER SYSTEM has written, which takes no transaction: it is a statement of its own.
const reload = "SELECT pg_reload_conf();"

// sessionQuery says for whom the session is, and on which level its value of the setting $1 was set, if it is one.
const sessionQuery = `SELECT quote_ident(current_user::text), quote_ident(session_user::text),
  quote_ident(current_database()::text), coalesce((SELECT source FROM pg_catalog.pg_settings WHERE name = $1::text), '')`

// session is the columns of sessionQuery.
type session struct{ role, login, database, source string }

// cure returns what helps against a problem of this name, if the doctor knows.
func (e *examination) cure(ctx context.Context, name string) (cure, error) {
	var s session
	err := e.row(ctx, sessionQuery, name).Scan(&s.role, &s.login, &s.database, &s.source)
	if err != nil {
		return cure{}, err
	}
	if name == "unlogged" && e.layout.Expiry == layout.ByPartition {
		return e.logPartitions(ctx)
	}
	if repair, known := repairs[name]; known {
		return e.repair(repair, s.role), nil
	}
	value, known := right[name]
	if !known {
		value = e.timeoutFor(name)
	}
	if value == "" {
		return cure{}, nil
	}
	if name == "client_encoding" && s.source == "default" { // that of the database
		s.source = "database"
	}
	c := correct(name, value, s.source, s.login, s.database)
	if name == "default_transaction_read_only" && c.statements != nil { // whoever types them may have it too
		c.statements = append([]string{"SET default_transaction_read_only = off;"}, c.statements...)
	}
	return c, nil
}

// unloggedQuery returns what makes the partitions of the table $2 in schema $1 logged, which each has to be told.
const unloggedQuery = `SELECT format('ALTER TABLE %I.%I SET LOGGED; -- blocks deliveries while it rewrites the table',
  n.nspname, c.relname)
FROM pg_catalog.pg_class AS root JOIN pg_catalog.pg_namespace AS home ON home.oid = root.relnamespace,
  pg_partition_tree(root.oid) AS part JOIN pg_catalog.pg_class AS c ON c.oid = part.relid
  JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
WHERE home.nspname = $1::text AND root.relname = $2::text AND c.relkind = 'r' AND c.relpersistence <> 'p'`

// logPartitions returns what to type against partitions that are unlogged.
func (e *examination) logPartitions(ctx context.Context) (cure, error) {
	statements, err := rows(ctx, e, pgx.RowTo[string], unloggedQuery, e.config.Schema, e.config.Table)
	return typing(statements...), err
}

// repair returns the statements for the table and a role.
func (e *examination) repair(statements []string, role string) cure {
	key, rights := strings.Join(e.layout.Key, ", "), "SELECT, INSERT"
	if e.expires() {
		rights += ", DELETE"
	}
	places := []string{"{table}", e.table(), "{schema}", pgx.Identifier{e.config.Schema}.Sanitize(), "{role}", role}
	if e.layout.Expiry == layout.ByPartition {
		places = append(places, "INDEX CONCURRENTLY", "INDEX") // partitioned tables do not support CONCURRENTLY
	}
	fill := strings.NewReplacer(append(places, "{key}", key, "{rights}", rights)...)
	var c cure
	for _, statement := range statements {
		c.statements = append(c.statements, fill.Replace(statement))
	}
	return c
}

// correct returns what changes a setting at the level that source says, as pg_settings does, for a role and a database.
func correct(setting, value, source, role, database string) cure {
	set := fmt.Sprintf("SET %s = %s; -- applies to new connections, so restart the services", setting, value)
	switch source {
	case "client":
		return cure{text: fmt.Sprintf(". The value is set in the connection string, PGOPTIONS or the pool's "+
			"RuntimeParams: change it to %s=%s",
			setting, strings.Trim(value, "'"))}
	case "command line":
		return cure{text: fmt.Sprintf(". The value is set on the server's command line: restart it with -c %s=%s", setting, value)}
	case "user":
		return typing("ALTER ROLE " + role + " " + set)
	case "database user":
		return typing("ALTER ROLE " + role + " IN DATABASE " + database + " " + set)
	case "database":
		return typing("ALTER DATABASE " + database + " " + set)
	case "global":
		return typing("ALTER ROLE ALL " + set)
	default: // a file of the server
		return typing(fmt.Sprintf("ALTER SYSTEM SET %s = %s;", setting, value), reload)
	}
}

// timeoutFor returns a value under which neither the slowest handler nor a wait for a copy ends, and "" for what is no
// timeout of a session.
func (e *examination) timeoutFor(setting string) string {
	const margin = 10 * time.Second
	switch setting {
	case "statement_timeout", "transaction_timeout", "idle_in_transaction_session_timeout":
		return fmt.Sprintf("'%ds'", int((e.HandlerTime + txidem.DefaultInFlightWait + margin).Seconds()))
	default:
		return ""
	}
}
