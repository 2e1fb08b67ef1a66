package sqlgen

import (
	"fmt"
	"strings"
)

// AnyServer is the server id that every server matches. A distributed table has no other, because its statements run on
// several servers.
const AnyServer = 1

// serverStart identifies a running server. A restart changes it, and a primary cannot become a standby without one.
const serverStart = `(date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8`

// synchronous is true when the session's commits wait for a standby.
const synchronous = `current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')`

// onPrimary restricts a condition to the primary. A lookup can also run on a standby, which cannot wait for anything.
const onPrimary = " AND current_setting('in_hot_standby') = 'off'"

// AssertMarkOnServer is AssertMark with the server's id as a second column.
var AssertMarkOnServer = AssertMark + ", " + idIf(synchronous, serverStart)

// server holds the expressions that differ between a single server and a Citus cluster.
type server struct {
	Now              string // the clock of leases
	ServerID         string // the server's id under synchronous replication, otherwise 0
	PrimaryID        string // ServerID, but 0 on a standby
	ReturnedServerID string // ServerID for the RETURNING clause of an UPDATE
}

func (t Table) server() server {
	now, id, returned := "clock_timestamp()", serverStart, idIf(synchronous, serverStart)
	if t.Layout.Sharded {
		// Citus rejects volatile functions in an UPDATE, and accepts only immutable ones in its RETURNING clause.
		now, id, returned = "statement_timestamp()", fmt.Sprint(AnyServer), "0"
	}
	return server{Now: now, ServerID: idIf(synchronous, id), PrimaryID: idIf(synchronous+onPrimary, id), ReturnedServerID: returned}
}

func idIf(condition, id string) string {
	return "CASE WHEN " + condition + "\n    THEN " + id + " ELSE 0 END"
}

// WithServer adds the server's id to the rows of a query.
func WithServer(query string) string {
	return "SELECT found.*, " + idIf(synchronous+onPrimary, serverStart) + " FROM (" + query + ") AS found"
}

// ShowWarnings makes the server send the warning that is the only report of a cancelled wait for a standby.
// SelectShowWarnings does the same in an implicit transaction, where SET LOCAL would itself cause a warning.
const (
	ShowWarnings       = "SET LOCAL client_min_messages = warning"
	SelectShowWarnings = "SELECT set_config('client_min_messages', 'warning', true)"
)

// BeginScratch and EndScratch enclose a scratch write. The write is undone, but its WAL makes COMMIT wait for the standby.
const BeginScratch = "SAVEPOINT txidem_scratch"

// EndScratch are the statements that undo a scratch write.
var EndScratch = []string{"ROLLBACK TO txidem_scratch", "RELEASE txidem_scratch"}

// ScratchWrites returns two ways to write WAL. The first leaves no dead row, and logical decoding discards its message along
// with the savepoint. The second is for roles that may not call that function; it needs only what a claim needs.
func ScratchWrites(t Table, consumer string) []string {
	t.Fingerprints = false // these statements take no parameters
	return []string{
		"SELECT pg_logical_emit_message(true, 'txidem', ''::text)::text",
		t.render("scratch insert", options{consumer: fmt.Sprintf("convert_from(decode('%x', 'hex'), 'UTF8')", consumer), time: "now()"}),
	}
}

// OtherServerText is found in the error of a Barrier that reached another server.
const OtherServerText = "txidem: not the server of the record"

// Barrier renders a transaction, as one message, whose COMMIT waits until the synchronous standbys have everything that the
// server committed earlier. write is one of ScratchWrites.
func Barrier(server int64, write string) string {
	return strings.Join([]string{
		Begin("isolation level read committed", "read write"),
		fmt.Sprintf("SELECT (CASE WHEN %d IN (%d, %s) THEN '1' ELSE '%s' END)::int", server, AnyServer, serverStart, OtherServerText),
		BeginScratch, write, EndScratch[0], ShowWarnings, Commit,
	}, "; ")
}

// FlushedPosition returns how far the server has flushed its WAL, for StandbysHave.
const FlushedPosition = "SELECT pg_current_wal_flush_lsn()::text"

// StandbysHave returns whether as many standbys as synchronous_standby_names requires have received the WAL up to $1. A role
// without pg_read_all_stats sees NULL for a standby's state, and can only tell that one with a listed name is connected.
const StandbysHave = `SELECT NOT (` + synchronous + `) OR count(*) >= coalesce(
    substring(lower(current_setting('synchronous_standby_names')) FROM '^ *(?:any|first)? *([0-9]+) *[(]')::int, 1)
FROM pg_catalog.pg_stat_replication
WHERE sync_state IS NULL AND EXISTS (
    SELECT FROM regexp_matches(lower(current_setting('synchronous_standby_names')), '"([^"]*)"|([^ ,()]+)', 'g') AS listed
    WHERE coalesce(listed[1], listed[2]) IN ('*', lower(application_name)))
  OR sync_state IN ('sync', 'quorum')
  AND CASE current_setting('synchronous_commit') WHEN 'remote_write' THEN write_lsn ELSE flush_lsn END >= $1::text::pg_lsn`
