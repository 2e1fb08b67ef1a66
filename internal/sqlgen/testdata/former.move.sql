-- Lock
SELECT message_id FROM "public"."txidem_messages" AS record
WHERE ctid >= $1::text::tid AND ctid < $2::text::tid AND consumer = $3::text AND ((coalesce(processed_at, (to_jsonb(record) ->> 'lease_until')::timestamptz) < statement_timestamp() - make_interval(secs => 3900)) IS NOT TRUE)
FOR KEY SHARE;

-- Copy
WITH copied AS (
  INSERT INTO "public"."txidem_partitions" AS known (message_id, consumer, message_time, processed_at, lease_until, lease_token, fingerprint, result)
  SELECT given.id, $3::text, given.made, processed_at, lease_until, lease_token, fingerprint, result
  FROM unnest($1::text[], $2::timestamptz[]) AS given (id, made),
  LATERAL (SELECT (ctid::text::point)[0]::int8 AS block, message_id, processed_at AS processed_at, lease_until, lease_token, fingerprint, result,
    processed_at IS NULL AND ((to_jsonb(record) ->> 'lease_until')::timestamptz < statement_timestamp()) IS NOT TRUE AS held
  FROM "public"."txidem_messages" AS record WHERE consumer = $3::text AND ((coalesce(processed_at, (to_jsonb(record) ->> 'lease_until')::timestamptz) < statement_timestamp() - make_interval(secs => 3900)) IS NOT TRUE) AND message_id = given.id LIMIT 1) AS source
  WHERE NOT held
  ON CONFLICT (message_id, consumer, message_time) DO UPDATE SET processed_at = excluded.processed_at,
    lease_until = excluded.lease_until, lease_token = greatest(excluded.lease_token, known.lease_token),
    fingerprint = coalesce(excluded.fingerprint, known.fingerprint), result = coalesce(excluded.result, known.result)
    WHERE (coalesce(known.processed_at, '-infinity'), coalesce(known.lease_token, 0), num_nonnulls(known.fingerprint, known.result))
      < (coalesce(excluded.processed_at, '-infinity'), coalesce(excluded.lease_token, 0), num_nonnulls(excluded.fingerprint, excluded.result))
  RETURNING 1
)
SELECT count(*), (extract(epoch FROM clock_timestamp() - statement_timestamp()) * 1e9)::int8 FROM copied;

-- Missing
SELECT block, message_id, held FROM (SELECT (ctid::text::point)[0]::int8 AS block, message_id, processed_at AS processed_at, lease_until, lease_token, fingerprint, result,
    processed_at IS NULL AND ((to_jsonb(record) ->> 'lease_until')::timestamptz < statement_timestamp()) IS NOT TRUE AS held
  FROM "public"."txidem_messages" AS record WHERE consumer = $1::text AND ((coalesce(processed_at, (to_jsonb(record) ->> 'lease_until')::timestamptz) < statement_timestamp() - make_interval(secs => 3900)) IS NOT TRUE)) AS excluded
WHERE NOT EXISTS (SELECT FROM "public"."txidem_partitions" AS known
  WHERE known.message_id = excluded.message_id COLLATE "C" AND known.consumer = $1::text AND NOT held
    AND NOT ((coalesce(known.processed_at, '-infinity'), coalesce(known.lease_token, 0), num_nonnulls(known.fingerprint, known.result))
      < (coalesce(excluded.processed_at, '-infinity'), coalesce(excluded.lease_token, 0), num_nonnulls(excluded.fingerprint, excluded.result))));

-- Skipped
SELECT (extract(epoch FROM max(processed_at) FILTER (WHERE isfinite(processed_at)) + make_interval(secs => 300)) * 1000000)::bigint FROM "public"."txidem_messages" AS record WHERE consumer = $1::text AND NOT ((coalesce(processed_at, (to_jsonb(record) ->> 'lease_until')::timestamptz) < statement_timestamp() - make_interval(secs => 3900)) IS NOT TRUE);

