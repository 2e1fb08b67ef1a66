package cli

import (
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/sqlgen"
	"github.com/txidem/txidem-go/txidem"
)

// The statements of the command line, for what the library does not say. All only read.

// consumersQuery reads the whole table, or a sample of it. Parameters: consumers, and their sweepAge. Expired is what a
// sweep would remove. Imported records can be dated in the future, and do not count as recent.
const consumersQuery = `SELECT {consumer} AS consumer, count(*) AS records,
  count(*) FILTER (WHERE past.at > now() - interval '10 minutes') AS last_ten_minutes,
  count(*) FILTER (WHERE past.at > now() - interval '1 hour') AS last_hour,
  count(*) FILTER (WHERE past.at > now() - interval '1 day') AS last_day,
  count(*) FILTER (WHERE past.at > now() - interval '7 days') AS last_week,
  count(*) FILTER (WHERE past.at > now() - interval '30 days') AS last_month,
  count(*) FILTER (WHERE {leased}) AS leased,
  count(*) FILTER (WHERE {expired}) AS expired,
  min({at}) FILTER (WHERE {expired}) AS oldest_expired
FROM {table} AS record{sample}
CROSS JOIN LATERAL (SELECT CASE WHEN {at} < now() + interval '1 minute' THEN {at} END) AS past (at)
LEFT JOIN unnest($1::text[], $2::int8[]) AS given (name, seconds) ON given.name = {consumer}
GROUP BY 1 ORDER BY 1`

// sizeQuery adds up the partitions, where there are some. What records and entries of the index need follows from the
// statistics of ANALYZE: 24 and 8 bytes of header, 4 for the pointer, and multiples of 8.
const sizeQuery = `WITH part AS (
  SELECT c.oid, c.reltuples::float8 AS records, n.nspname, c.relname FROM pg_catalog.pg_class AS c
  JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
  WHERE c.oid = to_regclass($1::text) OR c.oid IN (SELECT relid FROM pg_partition_tree(to_regclass($1::text)))
), width AS (
  SELECT part.oid, sum((1 - s.null_frac) * s.avg_width)::float8 AS record,
    (sum(s.avg_width) FILTER (WHERE s.attname IN ('message_id', 'consumer', 'message_time')))::float8 AS key
  FROM part JOIN pg_catalog.pg_stats AS s ON s.schemaname = part.nspname AND s.tablename = part.relname GROUP BY 1
)
SELECT coalesce(sum(pg_total_relation_size(oid)), 0)::int8 AS total_bytes,
  coalesce(sum(pg_relation_size(oid)), 0)::int8 AS table_bytes,
  coalesce(sum(pg_indexes_size(oid)), 0)::int8 AS index_bytes,
  sum(records * (ceil((24 + record) / 8) * 8 + 4))::int8 AS table_needs,
  sum(records * (ceil((8 + key) / 8) * 8 + 4))::int8 AS index_needs,
  coalesce(sum(s.n_dead_tup), 0)::int8 AS dead_records,
  max(greatest(s.last_vacuum, s.last_autovacuum)) AS last_vacuum
FROM part LEFT JOIN width USING (oid) LEFT JOIN pg_catalog.pg_stat_all_tables AS s ON s.relid = part.oid`

// workQuery finds the transactions that have claimed messages and not ended, and those that wait to: each has locked the
// table as whoever writes to it does. It also finds who has locked it for everybody, and does not wait for that: it reads
// the catalogue only.
const workQuery = `SELECT a.pid, coalesce(a.usename::text, '') AS role, coalesce(a.application_name, '') AS application,
  coalesce(host(a.client_addr), '') AS client, coalesce(a.state, '') AS state,
  coalesce(extract(epoch FROM clock_timestamp() - a.xact_start), 0)::float8 AS seconds,
  pg_blocking_pids(a.pid) AS waits_for
FROM pg_catalog.pg_stat_activity AS a
WHERE a.datname = current_database() AND a.pid <> pg_backend_pid() AND EXISTS (
  SELECT FROM pg_catalog.pg_locks AS l
  WHERE l.pid = a.pid AND l.locktype = 'relation' AND l.mode IN ('RowExclusiveLock', 'AccessExclusiveLock')
    AND l.database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())
    AND (l.relation = to_regclass($1::text)
      OR l.relation IN (SELECT inhrelid FROM pg_catalog.pg_inherits WHERE inhparent = to_regclass($1::text))))
ORDER BY a.xact_start`

// betweenQuery counts the records of a consumer's messages that were processed in a span of time.
const betweenQuery = `SELECT count(*) FROM {table} AS record
WHERE {consumer} IN ('', $1::text) AND {at} >= $2::timestamptz AND {at} < $3::timestamptz`

// recordQuery returns what is recorded of a message, in the columns that the table has.
const recordQuery = `SELECT jsonb_strip_nulls(to_jsonb(record) - 'message_id' - 'consumer' - 'result') FROM {table} AS record
WHERE message_id = $1::text AND coalesce(to_jsonb(record) ->> 'consumer', $2::text) = $2::text LIMIT 1`

// consumerQuery reports whether there is any record of a consumer's. It reads the whole table when there is none.
const consumerQuery = `SELECT EXISTS (SELECT FROM {table} AS record WHERE {consumer} = $1::text)`

// timesQuery returns the message times of the records with the ids $1, as a JSON object by id.
const timesQuery = `SELECT jsonb_object_agg(message_id, jsonb_build_object('message_time', message_time)) FROM {table}
WHERE message_id = ANY ($1::text[]) AND consumer = $2::text`

// unnamedQuery returns a consumer with records that is not among $1, or NULL.
const unnamedQuery = `SELECT (SELECT {consumer} FROM {table} AS record WHERE {consumer} <> ALL ($1::text[]) LIMIT 1)`

// olderQuery reports whether consumer $1 has a record that is more than $2 seconds old.
const olderQuery = `SELECT EXISTS (SELECT FROM {table} AS record, (SELECT $2::int8) AS given (seconds)
WHERE {consumer} = $1::text AND {expired})`

// olderInPartitionsQuery reports whether consumer $1 has a record in one of the partitions $3 whose upper bound is more than
// $2 seconds ago. $4 is the partition interval.
const olderInPartitionsQuery = `SELECT EXISTS (SELECT FROM {table} AS record
  JOIN pg_catalog.pg_class AS part ON part.oid = record.tableoid
WHERE consumer = $1::text AND part.relname = ANY ($3::text[])
  AND message_time < date_trunc($4::text, now() - make_interval(secs => $2::int8), 'UTC'))`

// noPartitionsQuery reports whether table $1 has no partitions.
const noPartitionsQuery = `SELECT NOT EXISTS (SELECT FROM pg_catalog.pg_inherits WHERE inhparent = to_regclass($1::text))`

// closedHorizonQuery reports whether the horizon table $1 exists and the role cannot advance it.
const closedHorizonQuery = `SELECT coalesce(row_security_active(oid) OR NOT (has_table_privilege(oid, 'SELECT')
  AND has_table_privilege(oid, 'INSERT') AND has_table_privilege(oid, 'UPDATE')), false)
FROM to_regclass($1::text) AS horizon (oid)`

// phpLiveQuery counts the completed messages in the table of BabelQueue's PHP store.
const phpLiveQuery = `SELECT count(*) FROM {table} WHERE state = 'seen'`

// nowQuery returns the server's time in Unix seconds, which do not depend on the session's DateStyle.
const nowQuery = `SELECT floor(extract(epoch FROM now()))::int8`

// anyLetterQuery reports whether the dead-letter table %s has a row.
const anyLetterQuery = `SELECT EXISTS (SELECT FROM %s)`

// letterClockQuery returns the server's time in Unix microseconds.
const letterClockQuery = `SELECT (extract(epoch FROM now()) * 1e6)::int8`

// render fills in the table's name, and the expressions that depend on its layout.
func render(query string, c *txidem.Config) string {
	l := layout.Of(c.Layout)
	consumer, processedAt, leased := "''::text", "record."+l.ProcessedColumn, "false"
	if l.ConsumerInKey() {
		consumer = "record.consumer"
	}
	if l.Supports(layout.Leases) {
		leased = processedAt + " IS NULL"
	}
	return strings.NewReplacer(
		"{table}", qualified(c), "{consumer}", consumer, "{at}", processedAt, "{leased}", leased,
		"{expired}", sqlgen.Table{Layout: l}.Expired("given.seconds"),
	).Replace(query)
}

// qualified returns the quoted name of the table with its schema.
func qualified(c *txidem.Config) string { return pgx.Identifier{c.Schema, c.Table}.Sanitize() }
