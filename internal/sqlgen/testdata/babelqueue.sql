-- Claim.One
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true), $2::text
),
claim AS (
  INSERT INTO "public"."babelqueue_idempotency" (message_id, created_at, expires_at)
  SELECT $1::text, statement_timestamp(), statement_timestamp() + make_interval(secs => 2592000) FROM bounded
  ON CONFLICT (message_id) DO NOTHING
  RETURNING 1
)
SELECT set_config('lock_timeout', bounded.lock_timeout, true),
  generate_series(0, CASE WHEN current_setting('synchronous_standby_names', true) <> '' THEN 1 ELSE 0 END) FROM claim, bounded;

-- Claim.Pipeline
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true), $2::text
),
claim AS (
  INSERT INTO "public"."babelqueue_idempotency" (message_id, created_at, expires_at)
  SELECT $1::text, statement_timestamp(), statement_timestamp() + make_interval(secs => 2592000) FROM bounded
  ON CONFLICT (message_id) DO NOTHING
  RETURNING 1
)
SELECT (CASE WHEN EXISTS (SELECT FROM claim) THEN left(set_config('lock_timeout', bounded.lock_timeout, true), 1)
    ELSE 'txidem: not claimed, a duplicate most likely' END)::int,
  generate_series(0, CASE WHEN current_setting('synchronous_standby_names', true) <> '' THEN 1 ELSE 0 END) FROM bounded;

-- Claim.Many
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true), $2::text
),
claim AS (
  INSERT INTO "public"."babelqueue_idempotency" (message_id, created_at, expires_at)
  SELECT given.id, statement_timestamp(), statement_timestamp() + make_interval(secs => 2592000) FROM bounded, unnest($1::text[]) AS given (id)
  ON CONFLICT (message_id) DO NOTHING
  RETURNING message_id
)
SELECT claimed.ids, set_config('lock_timeout', bounded.lock_timeout, true),
  CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT array_agg(message_id) AS ids FROM claim) AS claimed, bounded;

-- Claim.Joined
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true), $2::text
),
claim AS (
  INSERT INTO "public"."babelqueue_idempotency" (message_id, created_at, expires_at)
  SELECT $1::text, statement_timestamp(), statement_timestamp() + make_interval(secs => 2592000) FROM bounded
  ON CONFLICT (message_id) DO NOTHING
  RETURNING 1
)
SELECT claimed.n, set_config('lock_timeout', bounded.lock_timeout, true),
  CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT count(*) AS n FROM claim) AS claimed, bounded;

-- ClaimTimed.One
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true), $2::text
),
claim AS (
  INSERT INTO "public"."babelqueue_idempotency" (message_id, created_at, expires_at)
  SELECT $1::text, statement_timestamp(), statement_timestamp() + make_interval(secs => 2592000) FROM bounded
  WHERE $5::timestamptz BETWEEN statement_timestamp() - make_interval(secs => 2592000) AND statement_timestamp() + make_interval(secs => 300)
    AND ($5::timestamptz > statement_timestamp() - make_interval(secs => 0) OR CASE WHEN coalesce(has_table_privilege(to_regclass('"public"."babelqueue_idempotency_horizon"'), 'SELECT'), false) THEN 1 ELSE 0 END = 0)
  ON CONFLICT (message_id) DO NOTHING
  RETURNING 1
)
SELECT set_config('lock_timeout', bounded.lock_timeout, true),
  generate_series(0, CASE WHEN current_setting('synchronous_standby_names', true) <> '' THEN 1 ELSE 0 END) FROM claim, bounded;

-- ClaimTimed.Pipeline
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true), $2::text
),
claim AS (
  INSERT INTO "public"."babelqueue_idempotency" (message_id, created_at, expires_at)
  SELECT $1::text, statement_timestamp(), statement_timestamp() + make_interval(secs => 2592000) FROM bounded
  WHERE $5::timestamptz BETWEEN statement_timestamp() - make_interval(secs => 2592000) AND statement_timestamp() + make_interval(secs => 300)
    AND ($5::timestamptz > statement_timestamp() - make_interval(secs => 0) OR CASE WHEN coalesce(has_table_privilege(to_regclass('"public"."babelqueue_idempotency_horizon"'), 'SELECT'), false) THEN 1 ELSE 0 END = 0)
  ON CONFLICT (message_id) DO NOTHING
  RETURNING 1
)
SELECT (CASE WHEN EXISTS (SELECT FROM claim) THEN left(set_config('lock_timeout', bounded.lock_timeout, true), 1)
    ELSE 'txidem: not claimed, a duplicate most likely' END)::int,
  generate_series(0, CASE WHEN current_setting('synchronous_standby_names', true) <> '' THEN 1 ELSE 0 END) FROM bounded;

-- ClaimTimed.Many
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true), $2::text
),
claim AS (
  INSERT INTO "public"."babelqueue_idempotency" (message_id, created_at, expires_at)
  SELECT given.id, statement_timestamp(), statement_timestamp() + make_interval(secs => 2592000) FROM bounded, unnest($1::text[], $5::timestamptz[]) AS given (id, made)
  WHERE given.made BETWEEN statement_timestamp() - make_interval(secs => 2592000) AND statement_timestamp() + make_interval(secs => 300)
    AND (given.made > statement_timestamp() - make_interval(secs => 0) OR CASE WHEN coalesce(has_table_privilege(to_regclass('"public"."babelqueue_idempotency_horizon"'), 'SELECT'), false) THEN 1 ELSE 0 END = 0)
  ON CONFLICT (message_id) DO NOTHING
  RETURNING message_id
)
SELECT claimed.ids, set_config('lock_timeout', bounded.lock_timeout, true),
  CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT array_agg(message_id) AS ids FROM claim) AS claimed, bounded;

-- ClaimTimed.Joined
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true), $2::text
),
claim AS (
  INSERT INTO "public"."babelqueue_idempotency" (message_id, created_at, expires_at)
  SELECT $1::text, statement_timestamp(), statement_timestamp() + make_interval(secs => 2592000) FROM bounded
  WHERE $4::timestamptz BETWEEN statement_timestamp() - make_interval(secs => 2592000) AND statement_timestamp() + make_interval(secs => 300)
    AND ($4::timestamptz > statement_timestamp() - make_interval(secs => 0) OR CASE WHEN coalesce(has_table_privilege(to_regclass('"public"."babelqueue_idempotency_horizon"'), 'SELECT'), false) THEN 1 ELSE 0 END = 0)
  ON CONFLICT (message_id) DO NOTHING
  RETURNING 1
)
SELECT claimed.n, set_config('lock_timeout', bounded.lock_timeout, true),
  CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT count(*) AS n FROM claim) AS claimed, bounded;

-- Clear
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true), $2::text
),
claim AS (
  DELETE FROM "public"."babelqueue_idempotency" AS record USING bounded
  WHERE message_id = $1::text AND $2::text IS NOT NULL AND created_at = $4::timestamptz
  RETURNING 1
)
SELECT claimed.n, set_config('lock_timeout', bounded.lock_timeout, true),
  CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT count(*) AS n FROM claim) AS claimed, bounded;

-- Look.One
SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN created_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND created_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR created_at BETWEEN now() AND statement_timestamp()) THEN 3
    ELSE 2 END,
  CASE WHEN expires_at <= statement_timestamp() THEN (extract(epoch FROM created_at) * 1000000)::bigint END,
  0, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM "public"."babelqueue_idempotency" AS record WHERE message_id = $1::text AND $2::text IS NOT NULL;

-- Look.Quick
SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN created_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL THEN 3
    ELSE 2 END,
  CASE WHEN expires_at <= statement_timestamp() THEN (extract(epoch FROM created_at) * 1000000)::bigint END,
  0, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM "public"."babelqueue_idempotency" AS record WHERE message_id = $1::text AND $2::text IS NOT NULL;

-- Look.Many
SELECT message_id, CASE WHEN message_id IS NULL THEN 0
    WHEN created_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND created_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR created_at BETWEEN now() AND statement_timestamp()) THEN 3
    ELSE 2 END,
  CASE WHEN expires_at <= statement_timestamp() THEN (extract(epoch FROM created_at) * 1000000)::bigint END,
  0, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM "public"."babelqueue_idempotency" AS record WHERE message_id = ANY ($1::text[]) AND $2::text IS NOT NULL;

-- LookTimed.One
SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN created_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND created_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR created_at BETWEEN now() AND statement_timestamp()) THEN 3
    ELSE 2 END,
  CASE WHEN expires_at <= statement_timestamp() THEN (extract(epoch FROM created_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT $3::timestamptz AS made) AS given
LEFT JOIN "public"."babelqueue_idempotency" AS record ON message_id = $1::text AND $2::text IS NOT NULL;

-- LookTimed.Quick
SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN created_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL THEN 3
    ELSE 2 END,
  CASE WHEN expires_at <= statement_timestamp() THEN (extract(epoch FROM created_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT $3::timestamptz AS made) AS given
LEFT JOIN "public"."babelqueue_idempotency" AS record ON message_id = $1::text AND $2::text IS NOT NULL;

-- LookTimed.Many
SELECT given.id, 0, NULL::bigint,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2 ELSE 0 END, false, 0
FROM unnest($1::text[], $3::timestamptz[]) AS given (id, made)
UNION ALL
SELECT given.id, CASE WHEN message_id IS NULL THEN 0
    WHEN created_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND created_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR created_at BETWEEN now() AND statement_timestamp()) THEN 3
    ELSE 2 END,
  CASE WHEN expires_at <= statement_timestamp() THEN (extract(epoch FROM created_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM unnest($1::text[], $3::timestamptz[]) AS given (id, made) JOIN "public"."babelqueue_idempotency" AS record ON message_id = given.id AND $2::text IS NOT NULL;

-- LookSwept.One
SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN created_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND created_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR created_at BETWEEN now() AND statement_timestamp()) THEN 3
    ELSE 2 END,
  CASE WHEN expires_at <= statement_timestamp() THEN (extract(epoch FROM created_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2
    WHEN given.made <= statement_timestamp() - make_interval(secs => 0) THEN coalesce(4 + nullif(CASE WHEN coalesce(has_table_privilege(to_regclass('"public"."babelqueue_idempotency_horizon"'), 'SELECT'), false) THEN 1 ELSE 0 END, 0), 0) ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT $3::timestamptz AS made) AS given
LEFT JOIN "public"."babelqueue_idempotency" AS record ON message_id = $1::text AND $2::text IS NOT NULL;

-- LookSwept.Quick
SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN created_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL THEN 3
    ELSE 2 END,
  CASE WHEN expires_at <= statement_timestamp() THEN (extract(epoch FROM created_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2
    WHEN given.made <= statement_timestamp() - make_interval(secs => 0) THEN coalesce(4 + nullif(CASE WHEN coalesce(has_table_privilege(to_regclass('"public"."babelqueue_idempotency_horizon"'), 'SELECT'), false) THEN 1 ELSE 0 END, 0), 0) ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT $3::timestamptz AS made) AS given
LEFT JOIN "public"."babelqueue_idempotency" AS record ON message_id = $1::text AND $2::text IS NOT NULL;

-- LookSwept.Many
SELECT given.id, 0, NULL::bigint,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2
    WHEN given.made <= statement_timestamp() - make_interval(secs => 0) THEN coalesce(4 + nullif(CASE WHEN coalesce(has_table_privilege(to_regclass('"public"."babelqueue_idempotency_horizon"'), 'SELECT'), false) THEN 1 ELSE 0 END, 0), 0) ELSE 0 END, false, 0
FROM unnest($1::text[], $3::timestamptz[]) AS given (id, made)
UNION ALL
SELECT given.id, CASE WHEN message_id IS NULL THEN 0
    WHEN created_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND created_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR created_at BETWEEN now() AND statement_timestamp()) THEN 3
    ELSE 2 END,
  CASE WHEN expires_at <= statement_timestamp() THEN (extract(epoch FROM created_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2
    WHEN given.made <= statement_timestamp() - make_interval(secs => 0) THEN coalesce(4 + nullif(CASE WHEN coalesce(has_table_privilege(to_regclass('"public"."babelqueue_idempotency_horizon"'), 'SELECT'), false) THEN 1 ELSE 0 END, 0), 0) ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM unnest($1::text[], $3::timestamptz[]) AS given (id, made) JOIN "public"."babelqueue_idempotency" AS record ON message_id = given.id AND $2::text IS NOT NULL;

-- Mark
SELECT set_config('txidem.claim', current_setting('role'), true) ||
  set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $1::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $1::text END, true),
  generate_series(0, CASE WHEN current_setting('synchronous_standby_names', true) <> '' THEN 1 ELSE 0 END);

-- Delete
DELETE FROM "public"."babelqueue_idempotency"
WHERE message_id = $1::text AND $2::text IS NOT NULL AND created_at IS NOT NULL RETURNING 1;

-- Processed
SELECT (extract(epoch FROM created_at) * 1000000)::bigint
FROM "public"."babelqueue_idempotency" AS record WHERE message_id = $1::text AND $2::text IS NOT NULL AND isfinite(created_at);

-- DeleteMany
DELETE FROM "public"."babelqueue_idempotency" AS record WHERE message_id = ANY ($1::text[]) AND $2::text IS NOT NULL;

