package sqlgen

import (
	"fmt"
	"strings"

	"github.com/txidem/txidem-go/internal/layout"
)

// AnyServer is the server id that every server matches. A distributed table has no other, because its statements run on
// several servers.
const AnyServer = 1

// serverStart identifies a running server. A restart changes it, and a primary cannot become a standby without one.
const serverStart = `(date_part('epoch', pg_postmaster_start_time()) * 1e6)::int8`

// synchronous is true when the session's commits wait for a standby.
const synchronous = `current_setting('synchronous_standby_names', true) <> ''
    AND current_setting('synchronous_commit') NOT IN ('off', 'local')`

// standbyRow adds a second row to a result if synchronous standbys are configured, so that the command tag tells. Reading a
// column instead would cost each first delivery more, and make pgx drop a pipeline's claim from its cache after a duplicate.
const standbyRow = `generate_series(0, CASE WHEN current_setting('synchronous_standby_names', true) <> '' THEN 1 ELSE 0 END)`

// AssertMarkOnServer is AssertMark with the server's id as a second column.
var AssertMarkOnServer = AssertMark + Table{Layout: layout.Plain}.columns(", {server}")

// serverColumns fills in the last column of lookups and of some claims: the server's id under synchronous replication, otherwise 0.
// A lookup can also run on a standby, which cannot wait for anything. Citus accepts only immutable functions
// in the RETURNING clause of an UPDATE.
func (t Table) serverColumns() []string {
	column := func(condition, id string) string {
		return "CASE WHEN " + condition + "\n    THEN " + id + " ELSE 0 END"
	}
	id, returned := serverStart, column(synchronous, serverStart)
	if t.Layout.Sharded {
		id, returned = fmt.Sprint(AnyServer), "0"
	}
	return []string{
		"{server}", column(synchronous, id),
		"{server read}", column(synchronous+" AND current_setting('in_hot_standby') = 'off'", id),
		"{server returned}", returned,
	}
}

// WithServer adds the server's id to the rows of a query.
func WithServer(query string) string {
	return Table{Layout: layout.Plain}.columns("SELECT found.*, {server read}") + " FROM (" + query + ") AS found"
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
	insert := t.columns(`INSERT INTO {table} (message_id{consumer}{time}, {columns})
  SELECT gen_random_uuid()::text{its consumer}{its time}, {processing}`)
	return []string{
		"SELECT pg_logical_emit_message(true, 'txidem', ''::text)::text",
		strings.NewReplacer("{table}", Qualify(t.Schema, t.Name), "{made}", "now()",
			"$2", fmt.Sprintf("convert_from(decode('%x', 'hex'), 'UTF8')", consumer)).Replace(insert),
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
