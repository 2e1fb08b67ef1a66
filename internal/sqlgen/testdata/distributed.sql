-- Claim.One
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true)
),
there AS MATERIALIZED (
  SELECT set_config('lock_timeout', $3::text, true)
  FROM (SELECT count(*) FROM "public"."txidem_messages" WHERE message_id = $1::text) AS shard
),
claim AS (
  INSERT INTO "public"."txidem_messages" (message_id, consumer, processed_at)
  SELECT $1::text, $2::text, statement_timestamp()
  ON CONFLICT (message_id, consumer) DO NOTHING
  RETURNING set_config('lock_timeout', NULL, true)
)
SELECT set_config('lock_timeout', bounded.lock_timeout, true),
  generate_series(0, CASE WHEN current_setting('synchronous_standby_names', true) <> '' THEN 1 ELSE 0 END) FROM claim, bounded
WHERE EXISTS (SELECT FROM there);

-- Claim.Pipeline
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true)
),
there AS MATERIALIZED (
  SELECT set_config('lock_timeout', $3::text, true)
  FROM (SELECT count(*) FROM "public"."txidem_messages" WHERE message_id = $1::text) AS shard
),
claim AS (
  INSERT INTO "public"."txidem_messages" (message_id, consumer, processed_at)
  SELECT $1::text, $2::text, statement_timestamp()
  ON CONFLICT (message_id, consumer) DO NOTHING
  RETURNING set_config('lock_timeout', NULL, true)
)
SELECT (CASE WHEN EXISTS (SELECT FROM claim) THEN left(set_config('lock_timeout', bounded.lock_timeout, true), 1)
    ELSE 'txidem: not claimed, a duplicate most likely' END)::int,
  generate_series(0, CASE WHEN current_setting('synchronous_standby_names', true) <> '' THEN 1 ELSE 0 END) FROM bounded
WHERE EXISTS (SELECT FROM there);

-- Claim.Many
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true)
),
claim AS (
  INSERT INTO "public"."txidem_messages" (message_id, consumer, processed_at)
  SELECT given.id, $2::text, statement_timestamp() FROM unnest($1::text[]) AS given (id)
  ON CONFLICT (message_id, consumer) DO NOTHING
  RETURNING message_id
)
SELECT claimed.ids, set_config('lock_timeout', bounded.lock_timeout, true),
  CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN 1 ELSE 0 END
FROM (SELECT array_agg(message_id) AS ids FROM claim) AS claimed, bounded;

-- Claim.Joined
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true)
),
there AS MATERIALIZED (
  SELECT set_config('lock_timeout', $3::text, true)
  FROM (SELECT count(*) FROM "public"."txidem_messages" WHERE message_id = $1::text) AS shard
),
claim AS (
  INSERT INTO "public"."txidem_messages" (message_id, consumer, processed_at)
  SELECT $1::text, $2::text, statement_timestamp()
  ON CONFLICT (message_id, consumer) DO NOTHING
  RETURNING set_config('lock_timeout', NULL, true)
)
SELECT claimed.n, set_config('lock_timeout', bounded.lock_timeout, true),
  CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN 1 ELSE 0 END
FROM (SELECT count(*) AS n FROM claim) AS claimed, bounded
WHERE EXISTS (SELECT FROM there);

-- ClaimTimed.One
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true)
),
there AS MATERIALIZED (
  SELECT set_config('lock_timeout', $3::text, true)
  FROM (SELECT count(*) FROM "public"."txidem_messages" WHERE message_id = $1::text) AS shard
),
claim AS (
  INSERT INTO "public"."txidem_messages" (message_id, consumer, processed_at)
  SELECT $1::text, $2::text, statement_timestamp()
  WHERE $5::timestamptz BETWEEN statement_timestamp() - make_interval(secs => 2592000) AND statement_timestamp() + make_interval(secs => 300)
  ON CONFLICT (message_id, consumer) DO NOTHING
  RETURNING set_config('lock_timeout', NULL, true)
)
SELECT set_config('lock_timeout', bounded.lock_timeout, true),
  generate_series(0, CASE WHEN current_setting('synchronous_standby_names', true) <> '' THEN 1 ELSE 0 END) FROM claim, bounded
WHERE EXISTS (SELECT FROM there);

-- ClaimTimed.Pipeline
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true)
),
there AS MATERIALIZED (
  SELECT set_config('lock_timeout', $3::text, true)
  FROM (SELECT count(*) FROM "public"."txidem_messages" WHERE message_id = $1::text) AS shard
),
claim AS (
  INSERT INTO "public"."txidem_messages" (message_id, consumer, processed_at)
  SELECT $1::text, $2::text, statement_timestamp()
  WHERE $5::timestamptz BETWEEN statement_timestamp() - make_interval(secs => 2592000) AND statement_timestamp() + make_interval(secs => 300)
  ON CONFLICT (message_id, consumer) DO NOTHING
  RETURNING set_config('lock_timeout', NULL, true)
)
SELECT (CASE WHEN EXISTS (SELECT FROM claim) THEN left(set_config('lock_timeout', bounded.lock_timeout, true), 1)
    ELSE 'txidem: not claimed, a duplicate most likely' END)::int,
  generate_series(0, CASE WHEN current_setting('synchronous_standby_names', true) <> '' THEN 1 ELSE 0 END) FROM bounded
WHERE EXISTS (SELECT FROM there);

-- ClaimTimed.Many
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true)
),
claim AS (
  INSERT INTO "public"."txidem_messages" (message_id, consumer, processed_at)
  SELECT given.id, $2::text, statement_timestamp() FROM unnest($1::text[], $5::timestamptz[]) AS given (id, made)
  WHERE given.made BETWEEN statement_timestamp() - make_interval(secs => 2592000) AND statement_timestamp() + make_interval(secs => 300)
  ON CONFLICT (message_id, consumer) DO NOTHING
  RETURNING message_id
)
SELECT claimed.ids, set_config('lock_timeout', bounded.lock_timeout, true),
  CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN 1 ELSE 0 END
FROM (SELECT array_agg(message_id) AS ids FROM claim) AS claimed, bounded;

-- ClaimTimed.Joined
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true)
),
there AS MATERIALIZED (
  SELECT set_config('lock_timeout', $3::text, true)
  FROM (SELECT count(*) FROM "public"."txidem_messages" WHERE message_id = $1::text) AS shard
),
claim AS (
  INSERT INTO "public"."txidem_messages" (message_id, consumer, processed_at)
  SELECT $1::text, $2::text, statement_timestamp()
  WHERE $4::timestamptz BETWEEN statement_timestamp() - make_interval(secs => 2592000) AND statement_timestamp() + make_interval(secs => 300)
  ON CONFLICT (message_id, consumer) DO NOTHING
  RETURNING set_config('lock_timeout', NULL, true)
)
SELECT claimed.n, set_config('lock_timeout', bounded.lock_timeout, true),
  CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN 1 ELSE 0 END
FROM (SELECT count(*) AS n FROM claim) AS claimed, bounded
WHERE EXISTS (SELECT FROM there);

-- Clear
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true)
),
claim AS (
  DELETE FROM "public"."txidem_messages" AS record USING bounded
  WHERE message_id = $1::text AND consumer = $2::text AND coalesce(processed_at, lease_until) = $4::timestamptz
  RETURNING 1
)
SELECT claimed.n, set_config('lock_timeout', bounded.lock_timeout, true),
  CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN 1 ELSE 0 END
FROM (SELECT count(*) AS n FROM claim) AS claimed, bounded;

-- Look.One
SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND processed_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR true) THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND lease_until < statement_timestamp() THEN (extract(epoch FROM lease_until) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 2592000) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  0, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN 1 ELSE 0 END
FROM "public"."txidem_messages" AS record WHERE message_id = $1::text AND consumer = $2::text;

-- Look.Quick
SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND lease_until < statement_timestamp() THEN (extract(epoch FROM lease_until) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 2592000) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  0, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN 1 ELSE 0 END
FROM "public"."txidem_messages" AS record WHERE message_id = $1::text AND consumer = $2::text;

-- Look.Many
SELECT message_id, CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND processed_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR true) THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND lease_until < statement_timestamp() THEN (extract(epoch FROM lease_until) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 2592000) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  0, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN 1 ELSE 0 END
FROM "public"."txidem_messages" AS record WHERE message_id = ANY ($1::text[]) AND consumer = $2::text;

-- LookTimed.One
SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND processed_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR true) THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND lease_until < statement_timestamp() THEN (extract(epoch FROM lease_until) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 2592000) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN 1 ELSE 0 END
FROM (SELECT $3::timestamptz AS made) AS given
LEFT JOIN "public"."txidem_messages" AS record ON message_id = $1::text AND consumer = $2::text;

-- LookTimed.Quick
SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND lease_until < statement_timestamp() THEN (extract(epoch FROM lease_until) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 2592000) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN 1 ELSE 0 END
FROM (SELECT $3::timestamptz AS made) AS given
LEFT JOIN "public"."txidem_messages" AS record ON message_id = $1::text AND consumer = $2::text;

-- LookTimed.Many
SELECT given.id, 0, NULL::bigint,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2 ELSE 0 END, false, 0
FROM unnest($1::text[], $3::timestamptz[]) AS given (id, made)
UNION ALL
SELECT given.id, CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND processed_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR true) THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND lease_until < statement_timestamp() THEN (extract(epoch FROM lease_until) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 2592000) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN 1 ELSE 0 END
FROM unnest($1::text[], $3::timestamptz[]) AS given (id, made) JOIN "public"."txidem_messages" AS record ON message_id = given.id AND consumer = $2::text;

-- LookSwept.One
SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND processed_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR true) THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND lease_until < statement_timestamp() THEN (extract(epoch FROM lease_until) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 2592000) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN 1 ELSE 0 END
FROM (SELECT $3::timestamptz AS made) AS given
LEFT JOIN "public"."txidem_messages" AS record ON message_id = $1::text AND consumer = $2::text;

-- LookSwept.Quick
SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND lease_until < statement_timestamp() THEN (extract(epoch FROM lease_until) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 2592000) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN 1 ELSE 0 END
FROM (SELECT $3::timestamptz AS made) AS given
LEFT JOIN "public"."txidem_messages" AS record ON message_id = $1::text AND consumer = $2::text;

-- LookSwept.Many
SELECT given.id, 0, NULL::bigint,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2 ELSE 0 END, false, 0
FROM unnest($1::text[], $3::timestamptz[]) AS given (id, made)
UNION ALL
SELECT given.id, CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND processed_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR true) THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND lease_until < statement_timestamp() THEN (extract(epoch FROM lease_until) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 2592000) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 2592000) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN 1 ELSE 0 END
FROM unnest($1::text[], $3::timestamptz[]) AS given (id, made) JOIN "public"."txidem_messages" AS record ON message_id = given.id AND consumer = $2::text;

-- Mark
SELECT set_config('txidem.claim', current_setting('role'), true) ||
  set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $1::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $1::text END, true),
  generate_series(0, CASE WHEN current_setting('synchronous_standby_names', true) <> '' THEN 1 ELSE 0 END);

-- Delete
DELETE FROM "public"."txidem_messages"
WHERE message_id = $1::text AND consumer = $2::text AND processed_at IS NOT NULL RETURNING 1;

-- Processed
SELECT (extract(epoch FROM processed_at) * 1000000)::bigint
FROM "public"."txidem_messages" AS record WHERE message_id = $1::text AND consumer = $2::text AND isfinite(processed_at);

-- DeleteMany
DELETE FROM "public"."txidem_messages" AS record WHERE message_id = ANY ($1::text[]) AND consumer = $2::text;

