package doctor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// withoutHorizon is the consequence of a horizon table that is missing or inaccessible.
const withoutHorizon = "a message whose record was swept can run again on an instance with a longer retention"

// horizonTable returns the quoted name of the table that records how far sweeps have gone.
func (e *examination) horizonTable() string {
	return sqlgen.Qualify(e.config.Schema, sqlgen.HorizonTable(e.config.Table))
}

// horizonAccessQuery returns no row if table $1 does not exist.
const horizonAccessQuery = `SELECT has_table_privilege(oid, 'SELECT') AND has_table_privilege(oid, 'INSERT')
  AND has_table_privilege(oid, 'UPDATE'), row_security_active(oid), quote_ident(current_user)
FROM pg_catalog.pg_class WHERE oid = to_regclass($1::text)`

// horizon checks that the role can read and advance the horizon. A missing table is reported by steps.
func (e *examination) horizon(ctx context.Context) error {
	if !e.layout.Supports(layout.Horizon) {
		return nil
	}
	var granted, rowSecurity bool
	var role string
	table := e.horizonTable()
	err := e.row(ctx, horizonAccessQuery, table).Scan(&granted, &rowSecurity, &role)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil
	case err != nil:
		return err
	case granted && !rowSecurity:
		return e.sweptEarly(ctx)
	}
	if !granted {
		e.advise("horizon_privileges", fmt.Sprintf("the role lacks SELECT, INSERT or UPDATE on %s: messages are processed, but %s",
			table, withoutHorizon), typing(fmt.Sprintf("GRANT SELECT, INSERT, UPDATE ON %s TO %s;", table, role)))
	}
	if rowSecurity {
		e.advise("horizon_privileges", fmt.Sprintf("row-level security applies to this role on %s: messages are processed, but %s",
			table, withoutHorizon), typing(fmt.Sprintf("ALTER TABLE %s DISABLE ROW LEVEL SECURITY;", table)))
	}
	return nil
}

// sweptEarly reports consumers whose records were swept with a shorter retention than the given one.
func (e *examination) sweptEarly(ctx context.Context) error {
	query := `SELECT EXISTS (SELECT FROM ` + e.horizonTable() + ` WHERE consumer IN ('', $1::text)
  AND swept_until > now() - make_interval(secs => $2::int8))`
	for _, consumer := range slices.Sorted(maps.Keys(e.Retention)) {
		var early bool
		if err := e.row(ctx, query, consumer, sqlgen.Seconds(e.Retention[consumer])).Scan(&early); err != nil {
			return err
		}
		if early {
			e.advise("horizon", fmt.Sprintf("records of consumer %q were swept before their retention ended: redeliveries of "+
				"those messages are rejected if their time is known, and processed again otherwise. Unless you recently "+
				"increased the retention, find the instance or cron job that uses a shorter one", consumer), cure{})
		}
	}
	return nil
}
