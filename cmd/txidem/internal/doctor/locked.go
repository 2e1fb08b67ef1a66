package doctor

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/layout"
)

// whoQuery names the process of a row of pg_stat_activity, a, as far as this role may know it.
const whoQuery = `'process ' || a.pid
  || coalesce(' (' || coalesce(nullif(a.application_name, ''), a.usename::text, a.backend_type) || ')', '')
  || coalesce(', in a transaction since ' || a.xact_start::timestamptz(0), '')`

// lockedQuery returns who keeps claims waiting by a lock on the table $1 or a partition of it, if one waits: a migration
// that holds it, or that waits for a handler and has all others wait behind it.
const lockedQuery = `SELECT a.pid, ` + whoQuery + `
FROM pg_catalog.pg_locks AS l JOIN pg_catalog.pg_stat_activity AS a ON a.pid = l.pid
WHERE l.locktype = 'relation' AND l.database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())
  AND (l.relation = to_regclass($1::text)::oid
    OR l.relation IN (SELECT inhrelid FROM pg_catalog.pg_inherits WHERE inhparent = to_regclass($1::text)::oid))
  AND l.mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
  AND EXISTS (SELECT FROM pg_catalog.pg_locks AS claim WHERE claim.relation = l.relation AND claim.database = l.database
    AND claim.mode = 'RowExclusiveLock' AND NOT claim.granted)
ORDER BY a.xact_start LIMIT 1`

// locked looks whether claims wait for the table at this moment.
func (e *examination) locked(ctx context.Context) error {
	var process int
	var who string
	err := e.row(ctx, lockedQuery, e.table()).Scan(&process, &who)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}
	e.broken("locked", "deliveries are blocked by a table lock "+
		"held or requested by "+who+". Wait for it to finish, or terminate it", typing(fmt.Sprintf("SELECT pg_terminate_backend(%d);", process)))
	if e.layout.Expiry == layout.ByPartition {
		return errFinal // a look at the partitions would wait too
	}
	return nil
}
