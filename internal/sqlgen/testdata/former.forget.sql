-- Claim
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true)
),
before AS (
  INSERT INTO "public"."txidem_messages" (message_id, consumer, processed_at)
  SELECT given.id, $2::text, statement_timestamp() FROM bounded, unnest($1::text[], $4::timestamptz[]) AS given (id, made)
  ON CONFLICT (message_id, consumer) DO NOTHING
  RETURNING message_id
),
claim AS (
  INSERT INTO "public"."txidem_partitions" (message_id, consumer, message_time, processed_at)
  SELECT given.id, $2::text, given.made, statement_timestamp() FROM bounded, unnest($1::text[], $4::timestamptz[]) AS given (id, made) JOIN before ON before.message_id = given.id
  ON CONFLICT (message_id, consumer, message_time) DO NOTHING
  RETURNING message_id
)
SELECT message_id FROM claim, bounded;

-- Delete
WITH own AS (
  DELETE FROM "public"."txidem_partitions" AS record WHERE message_id = ANY ((SELECT $1::text[])::text[]) AND message_time BETWEEN $4::timestamptz AND $5::timestamptz
  AND ((message_id, message_time) IN (SELECT id, made FROM unnest($1::text[], $3::timestamptz[]) AS given (id, made))) IS TRUE AND consumer = $2::text AND processed_at IS NOT NULL RETURNING message_id
),
before AS (
  DELETE FROM "public"."txidem_messages" AS record WHERE message_id = ANY ($1::text[]) AND consumer = $2::text AND processed_at IS NOT NULL RETURNING message_id
)
SELECT message_id FROM before UNION SELECT message_id FROM own;

