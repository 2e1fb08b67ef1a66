-- One
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true)
),
before AS (
  INSERT INTO "public"."txidem_messages" (message_id, consumer, processed_at)
  SELECT $1::text, $2::text, statement_timestamp() FROM bounded
  WHERE $5::timestamptz BETWEEN statement_timestamp() - make_interval(secs => 3600) AND statement_timestamp() + make_interval(secs => 300)
    AND $5::timestamptz > greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text))
  ON CONFLICT (message_id, consumer) DO NOTHING
  RETURNING 1
),
claim AS (
  INSERT INTO "public"."txidem_partitions" AS inserted (message_id, consumer, message_time, processed_at)
  SELECT $1::text, $2::text, $5::timestamptz, statement_timestamp() FROM bounded, before
  WHERE $5::timestamptz BETWEEN statement_timestamp() - make_interval(secs => 3600) AND statement_timestamp() + make_interval(secs => 300)
    AND $5::timestamptz > greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text))
  ON CONFLICT (message_id, consumer, message_time) DO NOTHING
  RETURNING 1, (CASE WHEN NOT EXISTS (SELECT FROM "public"."txidem_partitions_horizon" WHERE consumer = '' AND xmax = 0)
    AND (SELECT true FROM "public"."txidem_partitions" WHERE message_id = inserted.message_id AND consumer = $2::text AND message_time = inserted.message_time)
    OR NOT EXISTS (SELECT FROM "public"."txidem_messages_horizon" WHERE consumer = '' AND xmax = 0)
    AND (SELECT true FROM "public"."txidem_messages" WHERE message_id = inserted.message_id AND consumer = $2::text)
    THEN 'txidem: the record was swept during the claim' END)::int
)
SELECT set_config('lock_timeout', bounded.lock_timeout, true),
  generate_series(0, CASE WHEN current_setting('synchronous_standby_names', true) <> '' THEN 1 ELSE 0 END) FROM claim, bounded;

-- Pipeline
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true)
),
before AS (
  INSERT INTO "public"."txidem_messages" (message_id, consumer, processed_at)
  SELECT $1::text, $2::text, statement_timestamp() FROM bounded
  WHERE $5::timestamptz BETWEEN statement_timestamp() - make_interval(secs => 3600) AND statement_timestamp() + make_interval(secs => 300)
    AND $5::timestamptz > greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text))
  ON CONFLICT (message_id, consumer) DO NOTHING
  RETURNING 1
),
claim AS (
  INSERT INTO "public"."txidem_partitions" AS inserted (message_id, consumer, message_time, processed_at)
  SELECT $1::text, $2::text, $5::timestamptz, statement_timestamp() FROM bounded, before
  WHERE $5::timestamptz BETWEEN statement_timestamp() - make_interval(secs => 3600) AND statement_timestamp() + make_interval(secs => 300)
    AND $5::timestamptz > greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text))
  ON CONFLICT (message_id, consumer, message_time) DO NOTHING
  RETURNING 1, (CASE WHEN NOT EXISTS (SELECT FROM "public"."txidem_partitions_horizon" WHERE consumer = '' AND xmax = 0)
    AND (SELECT true FROM "public"."txidem_partitions" WHERE message_id = inserted.message_id AND consumer = $2::text AND message_time = inserted.message_time)
    OR NOT EXISTS (SELECT FROM "public"."txidem_messages_horizon" WHERE consumer = '' AND xmax = 0)
    AND (SELECT true FROM "public"."txidem_messages" WHERE message_id = inserted.message_id AND consumer = $2::text)
    THEN 'txidem: the record was swept during the claim' END)::int
)
SELECT (CASE WHEN EXISTS (SELECT FROM claim) THEN left(set_config('lock_timeout', bounded.lock_timeout, true), 1)
    ELSE 'txidem: not claimed, a duplicate most likely' END)::int,
  generate_series(0, CASE WHEN current_setting('synchronous_standby_names', true) <> '' THEN 1 ELSE 0 END) FROM bounded;

-- Many
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true),
    set_config('txidem.claim', current_setting('role'), true),
    set_config('idle_in_transaction_session_timeout',
    CASE WHEN current_setting('idle_in_transaction_session_timeout') <> '0'
      AND current_setting('idle_in_transaction_session_timeout')::interval < $4::text::interval
      THEN current_setting('idle_in_transaction_session_timeout') ELSE $4::text END, true)
),
before AS (
  INSERT INTO "public"."txidem_messages" (message_id, consumer, processed_at)
  SELECT given.id, $2::text, statement_timestamp() FROM bounded, unnest($1::text[], $5::timestamptz[]) AS given (id, made)
  WHERE given.made BETWEEN statement_timestamp() - make_interval(secs => 3600) AND statement_timestamp() + make_interval(secs => 300)
    AND given.made > greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text))
  ON CONFLICT (message_id, consumer) DO NOTHING
  RETURNING message_id
),
claim AS (
  INSERT INTO "public"."txidem_partitions" AS inserted (message_id, consumer, message_time, processed_at)
  SELECT given.id, $2::text, given.made, statement_timestamp() FROM bounded, unnest($1::text[], $5::timestamptz[]) AS given (id, made) JOIN before ON before.message_id = given.id
  WHERE given.made BETWEEN statement_timestamp() - make_interval(secs => 3600) AND statement_timestamp() + make_interval(secs => 300)
    AND given.made > greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text))
  ON CONFLICT (message_id, consumer, message_time) DO NOTHING
  RETURNING message_id, (CASE WHEN NOT EXISTS (SELECT FROM "public"."txidem_partitions_horizon" WHERE consumer = '' AND xmax = 0)
    AND (SELECT true FROM "public"."txidem_partitions" WHERE message_id = inserted.message_id AND consumer = $2::text AND message_time = inserted.message_time)
    OR NOT EXISTS (SELECT FROM "public"."txidem_messages_horizon" WHERE consumer = '' AND xmax = 0)
    AND (SELECT true FROM "public"."txidem_messages" WHERE message_id = inserted.message_id AND consumer = $2::text)
    THEN 'txidem: the record was swept during the claim' END)::int
)
SELECT claimed.ids, set_config('lock_timeout', bounded.lock_timeout, true),
  CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT array_agg(message_id) AS ids FROM claim) AS claimed, bounded;

-- Joined
WITH bounded AS MATERIALIZED (
  SELECT current_setting('lock_timeout') AS lock_timeout, set_config('lock_timeout', $3::text, true)
),
before AS (
  INSERT INTO "public"."txidem_messages" (message_id, consumer, processed_at)
  SELECT $1::text, $2::text, statement_timestamp() FROM bounded
  WHERE $4::timestamptz BETWEEN statement_timestamp() - make_interval(secs => 3600) AND statement_timestamp() + make_interval(secs => 300)
    AND $4::timestamptz > greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text))
  ON CONFLICT (message_id, consumer) DO NOTHING
  RETURNING 1
),
claim AS (
  INSERT INTO "public"."txidem_partitions" AS inserted (message_id, consumer, message_time, processed_at)
  SELECT $1::text, $2::text, $4::timestamptz, statement_timestamp() FROM bounded, before
  WHERE $4::timestamptz BETWEEN statement_timestamp() - make_interval(secs => 3600) AND statement_timestamp() + make_interval(secs => 300)
    AND $4::timestamptz > greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text))
  ON CONFLICT (message_id, consumer, message_time) DO NOTHING
  RETURNING 1, (CASE WHEN NOT EXISTS (SELECT FROM "public"."txidem_partitions_horizon" WHERE consumer = '' AND xmax = 0)
    AND (SELECT true FROM "public"."txidem_partitions" WHERE message_id = inserted.message_id AND consumer = $2::text AND message_time = inserted.message_time)
    OR NOT EXISTS (SELECT FROM "public"."txidem_messages_horizon" WHERE consumer = '' AND xmax = 0)
    AND (SELECT true FROM "public"."txidem_messages" WHERE message_id = inserted.message_id AND consumer = $2::text)
    THEN 'txidem: the record was swept during the claim' END)::int
)
SELECT claimed.n, set_config('lock_timeout', bounded.lock_timeout, true),
  CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT count(*) AS n FROM claim) AS claimed, bounded;

