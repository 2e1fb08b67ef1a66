-- Readable
SELECT coalesce(has_table_privilege(to_regclass('"public"."txidem_messages_horizon"'), 'SELECT'), false);

-- Read
SELECT (extract(epoch FROM max(swept_until)) * 1000000)::bigint FROM "public"."txidem_messages_horizon" WHERE consumer IN ('', $1::text) AND isfinite(swept_until);

-- Lock
SELECT coalesce(has_table_privilege(to_regclass('"public"."txidem_messages_horizon"'), 'SELECT'), false)
  AND has_table_privilege(oid, 'INSERT') AND has_table_privilege(oid, 'UPDATE') AND NOT row_security_active(oid)
FROM (SELECT to_regclass('"public"."txidem_messages_horizon"') AS oid, set_config('lock_timeout', $1::text, true),
  pg_advisory_xact_lock(hashtextextended('"public"."txidem_messages_horizon"', 0))) AS locked;

-- Advance
WITH given AS (SELECT least($2::timestamptz, statement_timestamp() - make_interval(secs => 60)) AS until),
advanced AS (
  UPDATE "public"."txidem_messages_horizon" SET swept_until = greatest(swept_until, CASE WHEN consumer = $1::text THEN until END)
  FROM given WHERE consumer IN ('', $1::text)
  RETURNING consumer
)
INSERT INTO "public"."txidem_messages_horizon" (consumer, swept_until)
SELECT name, CASE WHEN name = $1::text THEN until ELSE '-infinity' END
FROM given, (SELECT $1::text UNION SELECT '' EXCEPT SELECT consumer FROM advanced) AS missing (name);

