-- Drops the dead-letter table. The constraint makes this fail unless the table is empty, because a letter is the only copy of
-- its message.
--
-- For the operator: takes an ACCESS EXCLUSIVE lock on this table only. Consumers that still use it stop acking failed messages.
ALTER TABLE "public"."txidem_dead_letters" ADD CONSTRAINT retry_or_discard_all_dead_letters_first CHECK (false);
DROP TABLE "public"."txidem_dead_letters";
