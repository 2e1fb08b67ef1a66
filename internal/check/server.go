package check

import (
	"context"
	"time"
)

// minServerVersion is the oldest supported PostgreSQL, as a server_version_num.
const minServerVersion = 140000

func (c *checker) version(ctx context.Context) error {
	const query = `SELECT current_setting('server_version'), current_setting('server_version_num')::int4 < $1::int4`
	var version string
	var tooOld bool
	err := c.Row(ctx, query, minServerVersion).Scan(&version, &tooOld)
	c.reportIf(tooOld, "server_version", "the server is PostgreSQL %s, and txidem requires %d or later: deliveries and "+
		"migrations can fail: upgrade the server", version, minServerVersion/10000)
	return err
}

// durabilityQuery recognizes Neon by a setting that its compute nodes have and every role can read.
const durabilityQuery = `SELECT current_setting('fsync'), current_setting('full_page_writes'),
  current_setting('synchronous_commit'), coalesce(current_setting('neon.timeline_id', true), '') <> ''`

// durability reports settings that let a crash lose a commit. On Neon the local disk is disposable: a commit is durable once
// the safekeepers have it, which act as a synchronous standby.
func (c *checker) durability(ctx context.Context) error {
	var fsync, fullPages, syncCommit string
	var neon bool
	if err := c.Row(ctx, durabilityQuery).Scan(&fsync, &fullPages, &syncCommit, &neon); err != nil {
		return err
	}
	c.reportIf(fsync != "on" && !neon, "fsync",
		"fsync is %s: an operating system crash can lose acknowledged messages and corrupt the cluster: turn it on", fsync)
	c.reportIf(fullPages != "on", "full_page_writes",
		"full_page_writes is %s: an operating system crash can corrupt the table: turn it on", fullPages)
	c.reportIf(syncCommit == "off" || neon && syncCommit == "local", "synchronous_commit",
		"synchronous_commit is %s: a server crash can lose acknowledged messages: turn it on", syncCommit)
	return nil
}

// serverQuery returns the timeouts in milliseconds. transaction_timeout exists from PostgreSQL 17 on.
const serverQuery = `SELECT pg_catalog.pg_client_encoding()::text,
  current_setting('default_transaction_read_only') = 'on', pg_catalog.pg_is_in_recovery(),
  current_setting('default_transaction_isolation') = 'serializable'
    AND current_setting('default_transaction_deferrable') = 'on',
  (SELECT setting::int8 FROM pg_catalog.pg_settings WHERE name = 'statement_timeout'),
  coalesce((SELECT setting::int8 FROM pg_catalog.pg_settings WHERE name = 'transaction_timeout'), 0)`

func (c *checker) session(ctx context.Context) error {
	var encoding string
	var readOnly, standby, deferrable bool
	var statement, transaction int64
	if err := c.Row(ctx, serverQuery).Scan(&encoding, &readOnly, &standby, &deferrable, &statement, &transaction); err != nil {
		return err
	}
	c.reportIf(encoding != "UTF8", "client_encoding", "client_encoding is %s: a non-ASCII id is stored differently than in "+
		"UTF8 sessions, so its message can run twice: set client_encoding to UTF8; such ids that are already stored will then "+
		"no longer be recognized", encoding)
	c.reportIf(standby, "standby",
		"the server is a standby, so claims fail: connect to the primary, for example with target_session_attrs=read-write")
	c.reportIf(readOnly && !standby && !c.readWrite, "default_transaction_read_only",
		"the session is read only, because default_transaction_read_only is on for this role, database or connection: turn it off")
	c.reportIf(readOnly && !standby && c.readWrite, "default_transaction_read_only",
		"the session is read only, because default_transaction_read_only is on: TxOptions overrides that for Process, "+
			"but Remember and Forget fail")
	c.reportIf(readOnly && deferrable, "default_transaction_deferrable", "the session is serializable, read only and "+
		"deferrable: statements outside a transaction wait for all writers: turn default_transaction_deferrable off")
	c.timeout("statement_timeout", statement)
	c.timeout("transaction_timeout", transaction)
	return nil
}

// timeout checks a timeout of the session. 0 means none.
func (c *checker) timeout(setting string, ms int64) {
	limit, wait := time.Duration(ms)*time.Millisecond, c.table.InFlightWait
	c.reportIf(ms > 0 && limit <= wait, setting, "%s is %s and InFlightWait is %s: the timeout interrupts the wait for a "+
		"concurrent delivery: raise %s, or lower InFlightWait", setting, limit, wait, setting)
}
