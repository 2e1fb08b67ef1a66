-- Token
SELECT coalesce(max(lease_token), 0) FROM "public"."txidem_messages"
WHERE message_id = $1::text AND consumer = $2::text AND lease_token >= (extract(epoch FROM clock_timestamp()) * 1000000)::bigint;

-- Grant
UPDATE "public"."txidem_messages" SET lease_token = greatest((extract(epoch FROM clock_timestamp()) * 1000000)::bigint, $3::bigint + 1),
  lease_until = clock_timestamp() + make_interval(secs => $4::float8)
WHERE message_id = $1::text AND consumer = $2::text AND processed_at IS NULL
RETURNING lease_token, (extract(epoch FROM lease_until - 'epoch'::timestamptz) * 1000000)::bigint, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END;

-- Extend
UPDATE "public"."txidem_messages" SET lease_until = greatest(lease_until, clock_timestamp() + make_interval(secs => $4::float8))
WHERE message_id = $1::text AND consumer = $2::text AND lease_token = $3::bigint AND processed_at IS NULL AND lease_until > clock_timestamp()
RETURNING lease_token, (extract(epoch FROM lease_until - 'epoch'::timestamptz) * 1000000)::bigint, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END;

-- Confirm
UPDATE "public"."txidem_messages" SET processed_at = least(processed_at, clock_timestamp()), lease_until = NULL
WHERE message_id = $1::text AND consumer = $2::text AND lease_token = $3::bigint AND (processed_at IS NOT NULL OR lease_until > clock_timestamp())
RETURNING CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END;

-- Revive
UPDATE "public"."txidem_messages" SET lease_until = greatest(lease_until, clock_timestamp() + make_interval(secs => $4::float8))
WHERE message_id = $1::text AND consumer = $2::text AND lease_token = $3::bigint AND processed_at IS NULL
RETURNING lease_token, (extract(epoch FROM lease_until - 'epoch'::timestamptz) * 1000000)::bigint, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END;

-- Complete
UPDATE "public"."txidem_messages" SET processed_at = least(processed_at, clock_timestamp()), lease_until = NULL
WHERE message_id = $1::text AND consumer = $2::text AND lease_token = $3::bigint
RETURNING CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END;

-- Release
DELETE FROM "public"."txidem_messages"
WHERE message_id = $1::text AND consumer = $2::text AND lease_token = $3::bigint AND processed_at IS NULL AND lease_until > clock_timestamp() AND lease_token < (extract(epoch FROM clock_timestamp()) * 1000000)::bigint RETURNING 0;

-- Expire
UPDATE "public"."txidem_messages" SET lease_until = clock_timestamp()
WHERE message_id = $1::text AND consumer = $2::text AND lease_token = $3::bigint AND processed_at IS NULL AND lease_until > clock_timestamp() RETURNING 0;

