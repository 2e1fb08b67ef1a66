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
  DELETE FROM "public"."babelqueue_idempotency" AS record
  WHERE ctid >= $1::text::tid AND ctid < $2::text::tid AND $3::text IS NOT NULL
    AND expires_at < now() - make_interval(secs => $4::int8)
  RETURNING least(created_at, expires_at) AS removed
)
SELECT count(*), (extract(epoch FROM clock_timestamp() - statement_timestamp()) * 1e9)::int8,
  (extract(epoch FROM max(removed) FILTER (WHERE isfinite(removed)) + make_interval(secs => 300)) * 1000000)::bigint
FROM gone;

-- DeleteFree
WITH gone AS (
  DELETE FROM "public"."babelqueue_idempotency" AS record
  WHERE ctid >= $1::text::tid AND ctid < $2::text::tid AND $3::text IS NOT NULL
    AND expires_at < now() - make_interval(secs => $4::int8)
    AND (tableoid, ctid) IN (SELECT tableoid, ctid FROM "public"."babelqueue_idempotency" AS record
  WHERE ctid >= $1::text::tid AND ctid < $2::text::tid AND $3::text IS NOT NULL
    AND expires_at < now() - make_interval(secs => $4::int8)
  FOR UPDATE SKIP LOCKED)
  RETURNING least(created_at, expires_at) AS removed
)
SELECT count(*), (extract(epoch FROM clock_timestamp() - statement_timestamp()) * 1e9)::int8,
  (extract(epoch FROM max(removed) FILTER (WHERE isfinite(removed)) + make_interval(secs => 300)) * 1000000)::bigint
FROM gone;

-- Remaining
SELECT (ctid::text::point)[0]::int8, count(*) FROM "public"."babelqueue_idempotency"
WHERE created_at NOT BETWEEN $1::timestamptz AND clock_timestamp() AND $2::text IS NOT NULL AND created_at >= $3::timestamptz AND created_at < $4::timestamptz
GROUP BY 1;

