-- Lock
SELECT message_id FROM "public"."bq_idempotency" AS record
WHERE ctid >= $1::text::tid AND ctid < $2::text::tid AND $3::text IS NOT NULL AND ((state <> 'seen' AND expires_at + 1 <= extract(epoch FROM statement_timestamp())) IS NOT TRUE)
FOR KEY SHARE;

-- Copy
WITH copied AS (
  INSERT INTO "public"."txidem_messages" AS known (message_id, consumer, processed_at)
  SELECT given.id, $3::text, processed_at
  FROM unnest($1::text[], $2::timestamptz[]) AS given (id, made),
  LATERAL (SELECT (ctid::text::point)[0]::int8 AS block, message_id, timestamptz '9999-12-31 00:00+00' AS processed_at,
    state <> 'seen' AS held
  FROM "public"."bq_idempotency" AS record WHERE $3::text IS NOT NULL AND ((state <> 'seen' AND expires_at + 1 <= extract(epoch FROM statement_timestamp())) IS NOT TRUE) AND message_id = given.id LIMIT 1) AS source
  WHERE NOT held
  ON CONFLICT (message_id, consumer) DO UPDATE SET processed_at = excluded.processed_at
    WHERE (known.processed_at >= '-infinity') IS NOT TRUE
  RETURNING 1
)
SELECT count(*), (extract(epoch FROM clock_timestamp() - statement_timestamp()) * 1e9)::int8 FROM copied;

-- Missing
SELECT block, message_id, held FROM (SELECT (ctid::text::point)[0]::int8 AS block, message_id, timestamptz '9999-12-31 00:00+00' AS processed_at,
    state <> 'seen' AS held
  FROM "public"."bq_idempotency" AS record WHERE $1::text IS NOT NULL AND ((state <> 'seen' AND expires_at + 1 <= extract(epoch FROM statement_timestamp())) IS NOT TRUE)) AS excluded
WHERE NOT EXISTS (SELECT FROM "public"."txidem_messages" AS known
  WHERE known.message_id = excluded.message_id COLLATE "C" AND known.consumer = $1::text AND NOT held
    AND NOT ((known.processed_at >= '-infinity') IS NOT TRUE));

-- Skipped
SELECT (extract(epoch FROM max((CASE WHEN state = 'seen' THEN timestamptz '9999-12-31 00:00+00' END)) FILTER (WHERE isfinite((CASE WHEN state = 'seen' THEN timestamptz '9999-12-31 00:00+00' END))) + make_interval(secs => 300)) * 1000000)::bigint FROM "public"."bq_idempotency" AS record WHERE $1::text IS NOT NULL AND NOT ((state <> 'seen' AND expires_at + 1 <= extract(epoch FROM statement_timestamp())) IS NOT TRUE);

