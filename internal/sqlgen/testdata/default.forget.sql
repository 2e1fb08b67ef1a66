-- Claim
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true)
),
claim AS (
  INSERT INTO "public"."txidem_messages" (message_id, consumer, processed_at)
  SELECT given.id, $2::text, statement_timestamp() FROM bounded, unnest($1::text[]) AS given (id)
  ON CONFLICT (message_id, consumer) DO NOTHING
  RETURNING message_id
)
SELECT message_id FROM claim, bounded;

-- Delete
DELETE FROM "public"."txidem_messages" AS record WHERE message_id = ANY ((SELECT $1::text[])::text[]) AND consumer = $2::text AND processed_at IS NOT NULL RETURNING message_id;

