package doctor

import (
	"context"

	"github.com/txidem/txidem-go/internal/layout"
)

// rightsQuery reports whether the role lacks UPDATE or DELETE on the table $2 of schema $1. It reads the catalogue only,
// since the role may lack the schema too.
const rightsQuery = `SELECT EXISTS (SELECT FROM pg_catalog.pg_class AS c
  JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace WHERE n.nspname = $1::text AND c.relname = $2::text
  AND NOT (has_table_privilege(c.oid, 'UPDATE') AND has_table_privilege(c.oid, 'DELETE')))`

// rights looks for those that Check leaves out, since messages are processed without them.
func (e *examination) rights(ctx context.Context) error {
	var lacks bool
	err := e.row(ctx, rightsQuery, e.config.Schema, e.config.Table).Scan(&lacks)
	if err != nil || !lacks {
		return err
	}
	c, err := e.cure(ctx, "further_privileges")
	e.advise("further_privileges", "the role lacks UPDATE or DELETE on the table. Sweeps, ForgetBetween and leases need both; "+
		"stored results need UPDATE; Forget, Replay and WithSavepoints need DELETE. Grant them if a service uses "+
		"any of these features", c)
	return err
}

// expires reports whether records do, for which Process needs DELETE.
func (e *examination) expires() bool {
	return e.longestRetention() > 0 || e.layout.Expiry == layout.ByColumn
}
