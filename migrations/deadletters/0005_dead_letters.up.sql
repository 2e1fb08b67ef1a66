-- Stores the messages that consumers gave up on, for package deadletter. All consumers of the schema share the table.
--
-- For the operator: creates one empty table and locks nothing that exists. A row is the only copy of its message, so never make
-- the table UNLOGGED. Rows can hold personal data. If a publication includes new tables automatically, create this one on its
-- subscribers first.
CREATE TABLE "public"."txidem_dead_letters" (
    id             bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    consumer       text COLLATE "C" NOT NULL,
    source         text COLLATE "C" NOT NULL,
    message_id     text COLLATE "C" NOT NULL, -- empty if unknown
    cause          text COLLATE "C" NOT NULL,
    error          text COLLATE "C" NOT NULL,
    error_pattern  text COLLATE "C" NOT NULL,
    attempts       integer NOT NULL,
    failed_at      timestamptz NOT NULL DEFAULT now(),
    last_failed_at timestamptz NOT NULL DEFAULT now(),
    retry_at       timestamptz,               -- NULL unless marked for retry; in the future while a consumer has the letter
    retry_starts   integer NOT NULL DEFAULT 0, -- since it was last marked
    digest         bytea NOT NULL,            -- SHA-256 of the consumer, the source and the columns after size
    size           integer NOT NULL,
    ref            bytea NOT NULL,
    key            bytea,
    headers        bytea[] NOT NULL,          -- name, value, name, value …
    properties     bytea[] NOT NULL,
    body           bytea,
    UNIQUE (digest, message_id)
);
CREATE INDEX ON "public"."txidem_dead_letters" (consumer, id);
CREATE INDEX ON "public"."txidem_dead_letters" (message_id);
CREATE INDEX ON "public"."txidem_dead_letters" (consumer, source, retry_at, id) WHERE retry_at IS NOT NULL;
