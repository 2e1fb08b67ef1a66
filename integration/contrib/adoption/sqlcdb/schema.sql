CREATE TABLE charges (account text NOT NULL, cents bigint NOT NULL);
