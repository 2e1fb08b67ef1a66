package doctor

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// elsewhereQuery lists the roles and databases for which synchronous_commit was turned off, other than those of this
// session, which Check looks at. Of the roles it takes those that may write to the table $1 and log in: nobody else gets the
// settings of a role. One that has a value of its own in this database is listed by that. The last columns say whether it
// holds in this database, and whether the role is a superuser, who may write to every table.
const elsewhereQuery = `SELECT coalesce(quote_ident(r.rolname::text), ''), coalesce(quote_ident(d.datname::text), ''),
  coalesce(d.datname::text, ''), coalesce(d.datname = current_database(), true), coalesce(r.rolsuper, false)
FROM pg_catalog.pg_db_role_setting AS s
LEFT JOIN pg_catalog.pg_roles AS r ON r.oid = s.setrole
LEFT JOIN pg_catalog.pg_database AS d ON d.oid = s.setdatabase
WHERE EXISTS (SELECT FROM unnest(s.setconfig) AS c (pair)
    WHERE pair LIKE 'synchronous_commit=%' AND lower(split_part(pair, '=', 2)) IN ('off', 'false', 'no', '0'))
  AND (s.setrole = 0 OR r.rolcanlogin AND has_table_privilege(s.setrole, to_regclass($1::text), 'INSERT'))
  AND NOT (s.setdatabase = 0 AND EXISTS (
    SELECT FROM pg_catalog.pg_db_role_setting AS own JOIN pg_catalog.pg_database AS here ON here.oid = own.setdatabase
    WHERE own.setrole = s.setrole AND here.datname = current_database()
      AND EXISTS (SELECT FROM unnest(own.setconfig) AS c (pair) WHERE pair LIKE 'synchronous_commit=%')))
  AND NOT (coalesce(r.rolname = session_user, true) AND coalesce(d.datname = current_database(), true))
ORDER BY 4 DESC, 1, 2`

// place is where synchronous_commit was turned off.
type place struct {
	role, database string // for SQL; one of them may be empty, for all
	name           string // of the database, for a connection
	here           bool   // it holds in this database
	super          bool   // the role is a superuser
}

// elsewhere looks for roles and databases whose commits do not wait for the disk, as those of this session do.
func (e *examination) elsewhere(ctx context.Context) error {
	scan := func(row pgx.CollectableRow) (p place, err error) {
		err = row.Scan(&p.role, &p.database, &p.name, &p.here, &p.super)
		return p, err
	}
	places, err := rows(ctx, e, scan, elsewhereQuery, e.table())
	for _, p := range places {
		if p.here || e.usedIn(ctx, p.name) {
			e.add(p.finding())
		}
	}
	return err
}

// finding returns what it means, and what ends it. A superuser may be there for bulk loads and the like.
func (p place) finding() (Finding, cure) {
	who, source := p.who()
	f := Finding{Severity: Broken, Name: "synchronous_commit", Text: "synchronous_commit is off for " + who + ": a server " +
		"crash can lose messages that those sessions have acknowledged"}
	if p.super {
		f.Severity = Advice
		f.Text += ". The role is a superuser; ignore this finding if no service connects with it"
	}
	return f, correct("synchronous_commit", "on", source, p.role, p.database)
}

// who returns for whom it is off, and the name that pg_settings has for such a source.
func (p place) who() (who, source string) {
	switch {
	case p.role != "" && p.database != "":
		return "role " + p.role + " in database " + p.database, "database user"
	case p.role != "":
		return "role " + p.role, "user"
	default:
		return "database " + p.database, "database"
	}
}

// usedIn reports whether another database has the table too, as far as it admits this role.
func (e *examination) usedIn(ctx context.Context, database string) (used bool) {
	conn, err := e.connect(ctx, database)
	if err != nil {
		return false
	}
	defer conn.Close(context.WithoutCancel(ctx))
	err = pgx.BeginTxFunc(ctx, conn, readCommitted, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, `SELECT to_regclass($1::text) IS NOT NULL`, e.table()).Scan(&used)
	})
	return err == nil && used
}

// connect returns a connection to another database, or to PgBouncer's console, which takes nothing but simple queries.
func (e *examination) connect(ctx context.Context, database string) (*pgx.Conn, error) {
	config := e.pool.Config().ConnConfig
	config.Database, config.DefaultQueryExecMode = database, pgx.QueryExecModeSimpleProtocol
	return pgx.ConnectConfig(ctx, config)
}

// table returns the name of the table, quoted, as to_regclass takes it.
func (e *examination) table() string {
	return pgx.Identifier{e.config.Schema, e.config.Table}.Sanitize()
}
