-- Token
SELECT coalesce(max(lease_token), 0) FROM "public"."txidem_messages"
WHERE message_id = $1::text AND consumer = $2::text AND lease_token >= (extract(epoch FROM statement_timestamp()) * 1000000)::bigint;

-- Grant
UPDATE "public"."txidem_messages" SET lease_token = greatest((extract(epoch FROM statement_timestamp()) * 1000000)::bigint, $3::bigint + 1),
  lease_until = statement_timestamp() + make_interval(secs => $4::float8)
WHERE message_id = $1::text AND consumer = $2::text AND processed_at IS NULL
RETURNING lease_token, (extract(epoch FROM lease_until - 'epoch'::timestamptz) * 1000000)::bigint, 0;

-- Extend
UPDATE "public"."txidem_messages" SET lease_until = greatest(lease_until, statement_timestamp() + make_interval(secs => $4::float8))
WHERE message_id = $1::text AND consumer = $2::text AND lease_token = $3::bigint AND processed_at IS NULL AND lease_until > statement_timestamp()
RETURNING lease_token, (extract(epoch FROM lease_until - 'epoch'::timestamptz) * 1000000)::bigint, 0;

-- Confirm
UPDATE "public"."txidem_messages" SET processed_at = least(processed_at, statement_timestamp()), lease_until = NULL
WHERE message_id = $1::text AND consumer = $2::text AND lease_token = $3::bigint AND (processed_at IS NOT NULL OR lease_until > statement_timestamp())
RETURNING 0;

-- Revive
UPDATE "public"."txidem_messages" SET lease_until = greatest(lease_until, statement_timestamp() + make_interval(secs => $4::float8))
WHERE message_id = $1::text AND consumer = $2::text AND lease_token = $3::bigint AND processed_at IS NULL
RETURNING lease_token, (extract(epoch FROM lease_until - 'epoch'::timestamptz) * 1000000)::bigint, 0;

-- Complete
UPDATE "public"."txidem_messages" SET processed_at = least(processed_at, statement_timestamp()), lease_until = NULL
WHERE message_id = $1::text AND consumer = $2::text AND lease_token = $3::bigint
RETURNING 0;

-- Release
DELETE FROM "public"."txidem_messages"
WHERE message_id = $1::text AND consumer = $2::text AND lease_token = $3::bigint AND processed_at IS NULL AND lease_until > statement_timestamp() AND lease_token < (extract(epoch FROM statement_timestamp()) * 1000000)::bigint RETURNING 0;

-- Expire
UPDATE "public"."txidem_messages" SET lease_until = statement_timestamp()
WHERE message_id = $1::text AND consumer = $2::text AND lease_token = $3::bigint AND processed_at IS NULL AND lease_until > statement_timestamp() RETURNING 0;

