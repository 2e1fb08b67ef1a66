-- Store
WITH before AS (
  UPDATE "public"."txidem_messages" SET result = $4::bytea
WHERE message_id = $1::text AND consumer = $2::text
)
UPDATE "public"."txidem_partitions" SET result = $4::bytea
WHERE message_id = $1::text AND consumer = $2::text AND message_time = $3::timestamptz;

-- Load
WITH readable AS MATERIALIZED (SELECT set_config('bytea_output', 'hex', true))
SELECT result FROM readable, (SELECT result, result IS NULL AS missing, processed_at FROM "public"."txidem_partitions"
WHERE message_id = $1::text AND consumer = $2::text AND message_time = $3::timestamptz AND processed_at IS NOT NULL
UNION ALL
SELECT result, result IS NULL AS missing, processed_at FROM "public"."txidem_messages"
WHERE message_id = $1::text AND consumer = $2::text AND processed_at IS NOT NULL
ORDER BY missing, processed_at DESC LIMIT 1) AS stored;

