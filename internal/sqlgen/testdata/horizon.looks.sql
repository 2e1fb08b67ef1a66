-- One
SELECT state, expired, clock, other, server FROM (
SELECT 1, own.* FROM (SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND processed_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR processed_at BETWEEN now() AND statement_timestamp()) THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND (to_jsonb(record) ->> 'lease_until')::timestamptz < statement_timestamp() THEN (extract(epoch FROM (to_jsonb(record) ->> 'lease_until')::timestamptz) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 3600) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 3600) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2
    WHEN given.made <= greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text)) THEN 3 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT $3::timestamptz AS made) AS given
LEFT JOIN "public"."txidem_partitions" AS record ON message_id = $1::text AND consumer = $2::text AND message_time = given.made) AS own
UNION ALL
SELECT 2, before.* FROM (SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND processed_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR processed_at BETWEEN now() AND statement_timestamp()) THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND (to_jsonb(record) ->> 'lease_until')::timestamptz < statement_timestamp() THEN (extract(epoch FROM (to_jsonb(record) ->> 'lease_until')::timestamptz) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 3600) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 3600) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2
    WHEN given.made <= greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text)) THEN 3 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT $3::timestamptz AS made) AS given
LEFT JOIN "public"."txidem_messages" AS record ON message_id = $1::text AND consumer = $2::text) AS before
) AS found (place, state, expired, clock, other, server) ORDER BY state = 0, place = 2 AND state = 3, expired IS NOT NULL, expired DESC, other DESC, place LIMIT 1;

-- Quick
SELECT state, expired, clock, other, server FROM (
SELECT 1, own.* FROM (SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND processed_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR processed_at BETWEEN now() AND statement_timestamp()) THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND (to_jsonb(record) ->> 'lease_until')::timestamptz < statement_timestamp() THEN (extract(epoch FROM (to_jsonb(record) ->> 'lease_until')::timestamptz) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 3600) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 3600) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2
    WHEN given.made <= greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text)) THEN 3 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT $3::timestamptz AS made) AS given
LEFT JOIN "public"."txidem_partitions" AS record ON message_id = $1::text AND consumer = $2::text AND message_time = given.made) AS own
UNION ALL
SELECT 2, before.* FROM (SELECT CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND processed_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR processed_at BETWEEN now() AND statement_timestamp()) THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND (to_jsonb(record) ->> 'lease_until')::timestamptz < statement_timestamp() THEN (extract(epoch FROM (to_jsonb(record) ->> 'lease_until')::timestamptz) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 3600) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 3600) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2
    WHEN given.made <= greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text)) THEN 3 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM (SELECT $3::timestamptz AS made) AS given
LEFT JOIN "public"."txidem_messages" AS record ON message_id = $1::text AND consumer = $2::text) AS before
) AS found (place, state, expired, clock, other, server) ORDER BY state = 0, place = 2 AND state = 3, expired IS NOT NULL, expired DESC, other DESC, place LIMIT 1;

-- Many
SELECT DISTINCT ON (id) id, state, expired, clock, other, server FROM (
SELECT 1, own.* FROM (SELECT given.id, 0, NULL::bigint,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 3600) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2
    WHEN given.made <= greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text)) THEN 3 ELSE 0 END, false, 0
FROM unnest($1::text[], $3::timestamptz[]) AS given (id, made)
UNION ALL
SELECT given.id, CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND processed_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR processed_at BETWEEN now() AND statement_timestamp()) THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND (to_jsonb(record) ->> 'lease_until')::timestamptz < statement_timestamp() THEN (extract(epoch FROM (to_jsonb(record) ->> 'lease_until')::timestamptz) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 3600) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 3600) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2
    WHEN given.made <= greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text)) THEN 3 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM unnest($1::text[], $3::timestamptz[]) AS given (id, made) JOIN "public"."txidem_partitions" AS record ON message_id = given.id AND consumer = $2::text AND record.message_time = given.made AND record.message_time = ANY ($3::timestamptz[])) AS own
UNION ALL
SELECT 2, before.* FROM (SELECT given.id, 0, NULL::bigint,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 3600) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2
    WHEN given.made <= greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text)) THEN 3 ELSE 0 END, false, 0
FROM unnest($1::text[], $3::timestamptz[]) AS given (id, made)
UNION ALL
SELECT given.id, CASE WHEN message_id IS NULL THEN 0
    WHEN processed_at IS NULL THEN 1
    WHEN txid_current_if_assigned() IS NOT NULL AND age(record.xmin) <= 0
      AND processed_at BETWEEN now() - interval '1 hour' AND statement_timestamp() + interval '1 hour'
      AND coalesce(txid_status(nullif(least(txid_current_if_assigned() + ((record.xmin::text::bigint - txid_current_if_assigned()) & 4294967295),
        txid_snapshot_xmax(txid_current_snapshot())), txid_snapshot_xmax(txid_current_snapshot()))) = 'in progress',
        age(record.xmin) = 0 OR processed_at BETWEEN now() AND statement_timestamp()) THEN 3
    ELSE 2 END,
  CASE WHEN processed_at IS NULL AND (to_jsonb(record) ->> 'lease_until')::timestamptz < statement_timestamp() THEN (extract(epoch FROM (to_jsonb(record) ->> 'lease_until')::timestamptz) * 1000000)::bigint
    WHEN isfinite(processed_at) AND processed_at < statement_timestamp() - make_interval(secs => 3600) THEN (extract(epoch FROM processed_at) * 1000000)::bigint END,
  CASE WHEN given.made < statement_timestamp() - make_interval(secs => 3600) THEN 1 WHEN given.made > statement_timestamp() + make_interval(secs => 300) THEN 2
    WHEN given.made <= greatest('-infinity', (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_partitions_horizon" WHERE consumer = $2::text), (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = ''),
      (SELECT swept_until FROM "public"."txidem_messages_horizon" WHERE consumer = $2::text)) THEN 3 ELSE 0 END, false, CASE WHEN current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local') AND current_setting('in_hot_standby') = 'off'
    THEN (date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8 ELSE 0 END
FROM unnest($1::text[], $3::timestamptz[]) AS given (id, made) JOIN "public"."txidem_messages" AS record ON message_id = given.id AND consumer = $2::text) AS before
) AS found (place, id, state, expired, clock, other, server) ORDER BY id, state = 0, place = 2 AND state = 3, expired IS NOT NULL, expired DESC, other DESC, place;

