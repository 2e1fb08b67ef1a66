-- Drops the record of how far each consumer has been swept. A swept message can then run again on an instance with a longer
-- retention than the sweeper's.
--
-- For the operator: takes an ACCESS EXCLUSIVE lock on this table only, and waits for the transactions that have read it.
-- Deliveries that are about to read it fail once with a retryable error.
DROP TABLE IF EXISTS "public"."txidem_messages_horizon";
