-- Records how far each consumer has been swept, so that an instance with a longer retention rejects a message whose record
-- may be gone instead of running it again. swept_until is the creation time of the newest such message. The row with the
-- empty consumer applies to all of them.
--
-- For the operator: creates one small table and locks nothing that exists. Grant SELECT on it to the roles that process
-- messages, and also INSERT and UPDATE to those that sweep, move or maintain. Roles without these privileges, and earlier
-- versions of the library, ignore the table. Include it wherever you dump or replicate the record table.
-- If a publication includes new tables automatically, create this one, empty, on its subscribers first.
CREATE TABLE IF NOT EXISTS "public"."txidem_messages_horizon" (
    consumer    text COLLATE "C" PRIMARY KEY,
    swept_until timestamptz NOT NULL
);
INSERT INTO "public"."txidem_messages_horizon" VALUES ('', '-infinity') ON CONFLICT DO NOTHING;
