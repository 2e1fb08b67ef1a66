-- Lock
SELECT pg_try_advisory_xact_lock(hashtextextended($1::text, 0))
FROM (SELECT set_config('lock_timeout', $2::text, true),
  set_config('idle_in_transaction_session_timeout', $3::text, true),
  CASE WHEN current_setting('transaction_timeout', true) IS NOT NULL
    THEN set_config('transaction_timeout', '0', true) END
) AS bounded;

-- Settled
SET LOCAL statement_timeout = 0;

-- Delete
WITH gone AS (
  DELETE FROM "public"."txidem_messages" AS record
  WHERE ctid >= $1::text::tid AND ctid < $2::text::tid AND consumer = $3::text
    AND coalesce(processed_at, (to_jsonb(record) ->> 'lease_until')::timestamptz) < now() - make_interval(secs => $4::int8)
  RETURNING processed_at AS removed
)
SELECT count(*), (extract(epoch FROM clock_timestamp() - statement_timestamp()) * 1e9)::int8,
  (extract(epoch FROM max(removed) FILTER (WHERE isfinite(removed)) + make_interval(secs => 300)) * 1000000)::bigint
FROM gone;

-- DeleteFree
WITH gone AS (
  DELETE FROM "public"."txidem_messages" AS record
  WHERE ctid >= $1::text::tid AND ctid < $2::text::tid AND consumer = $3::text
    AND coalesce(processed_at, (to_jsonb(record) ->> 'lease_until')::timestamptz) < now() - make_interval(secs => $4::int8)
    AND (tableoid, ctid) IN (SELECT tableoid, ctid FROM "public"."txidem_messages" AS record
  WHERE ctid >= $1::text::tid AND ctid < $2::text::tid AND consumer = $3::text
    AND coalesce(processed_at, (to_jsonb(record) ->> 'lease_until')::timestamptz) < now() - make_interval(secs => $4::int8)
  FOR UPDATE SKIP LOCKED)
  RETURNING processed_at AS removed
)
SELECT count(*), (extract(epoch FROM clock_timestamp() - statement_timestamp()) * 1e9)::int8,
  (extract(epoch FROM max(removed) FILTER (WHERE isfinite(removed)) + make_interval(secs => 300)) * 1000000)::bigint
FROM gone;

-- Remaining
SELECT (ctid::text::point)[0]::int8, count(*) FROM "public"."txidem_messages"
WHERE processed_at NOT BETWEEN $1::timestamptz AND clock_timestamp() AND consumer = $2::text AND processed_at >= $3::timestamptz AND processed_at < $4::timestamptz
GROUP BY 1;

