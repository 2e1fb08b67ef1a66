package doctor

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/cmd/txidem/internal/quote"
)

// vacuumQuery returns the table of those behind $1, partitions included, that vacuum has left the most behind, and whether
// autovacuum looks after it. Autovacuum should come at 'due' dead rows. Nothing is late before it had twice as many to do,
// and $2 at least, or while it is at work.
const vacuumQuery = `WITH part AS (
  SELECT c.*, (SELECT jsonb_object_agg(option_name, option_value) FROM pg_options_to_table(c.reloptions)) AS option
  FROM pg_catalog.pg_class AS c WHERE c.relkind = 'r' AND c.oid IN (SELECT to_regclass($1::text)::oid
    UNION SELECT relid FROM pg_partition_tree(to_regclass($1::text)))),
state AS (
  SELECT part.oid::regclass::text AS name, s.n_dead_tup AS dead, s.n_live_tup AS live,
    current_setting('autovacuum')::bool AND current_setting('track_counts')::bool AS server,
    coalesce((option ->> 'autovacuum_enabled')::bool, true) AS own,
    coalesce(option ->> 'autovacuum_vacuum_threshold', current_setting('autovacuum_vacuum_threshold'))::float8
      + coalesce(option ->> 'autovacuum_vacuum_scale_factor', current_setting('autovacuum_vacuum_scale_factor'))::float8
      * greatest(part.reltuples, 0) AS due,
    EXISTS (SELECT FROM pg_catalog.pg_stat_progress_vacuum AS p WHERE p.relid = part.oid) AS at_work
  FROM part JOIN pg_catalog.pg_stat_all_tables AS s ON s.relid = part.oid)
SELECT name, dead, live, server, own FROM state
WHERE NOT server OR NOT own OR NOT at_work AND dead > greatest(2 * due, $2::int8)
ORDER BY server, own, dead DESC LIMIT 1`

// deadRows are too few to matter.
const deadRows = 10_000

// vacuum looks whether removed records make room for new ones.
func (e *examination) vacuum(ctx context.Context) error {
	var name string
	var dead, live int64
	var server, own bool
	err := e.row(ctx, vacuumQuery, e.table(), deadRows).Scan(&name, &dead, &live, &server, &own)
	const grows = "dead rows accumulate, so the table grows and deliveries slow down"
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil
	case err != nil:
		return err
	case !server:
		e.advise("autovacuum", "autovacuum or track_counts is off for the whole server: "+grows,
			typing("ALTER SYSTEM SET autovacuum = on;", "ALTER SYSTEM SET track_counts = on;", reload))
	case !own:
		e.advise("autovacuum", fmt.Sprintf("autovacuum is off for table %s: %s", name, grows),
			typing("ALTER TABLE "+name+" RESET (autovacuum_enabled);"))
	default:
		holder, err := e.holder(ctx)
		e.add(Finding{Severity: Advice, Name: "bloat", about: name, Text: fmt.Sprintf("autovacuum is falling behind, which "+
			"slows down deliveries: table %s has %d dead rows and %d live rows%s", name, dead, live, holder)},
			typing("VACUUM "+name+";"))
		return err
	}
	return nil
}

// holderQuery returns what keeps dead rows from being removed for the longest, with what ends it.
const holderQuery = `SELECT what, ends FROM (
  SELECT age(a.backend_xmin), ` + whoQuery + `, format('SELECT pg_terminate_backend(%s)', a.pid)
  FROM pg_catalog.pg_stat_activity AS a
  WHERE a.backend_xmin IS NOT NULL AND a.pid <> pg_backend_pid() AND coalesce(a.datname = current_database(), true)
    AND a.backend_type IS DISTINCT FROM 'autovacuum worker'
  UNION ALL
  SELECT age(transaction), format('the prepared transaction %L, open since %s', gid, prepared::timestamptz(0)),
    format('ROLLBACK PREPARED %L', gid)
  FROM pg_catalog.pg_prepared_xacts WHERE database = current_database()
  UNION ALL
  SELECT age(xmin), format('the replication slot %L', slot_name), format('SELECT pg_drop_replication_slot(%L)', slot_name)
  FROM pg_catalog.pg_replication_slots WHERE xmin IS NOT NULL
) AS h (age, what, ends) ORDER BY age DESC LIMIT 1`

func (e *examination) holder(ctx context.Context) (string, error) {
	var what, ends string
	err := e.row(ctx, holderQuery).Scan(&what, &ends)
	if errors.Is(err, pgx.ErrNoRows) {
		return "", nil
	}
	return fmt.Sprintf(". The most likely blocker is %s. If it is no longer needed, run: %s", what, quote.SQL(ends)), err
}
