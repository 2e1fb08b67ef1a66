package doctor

import (
	"cmp"
	"context"
	"fmt"
	"strings"
)

// standbyQuery counts what COMMIT waits for, and the standbys that it does not wait for. What receives WAL without applying
// it, such as a backup, and logical replication are no standbys, but COMMIT can wait for them. The columns of
// pg_stat_replication are NULL to roles without pg_read_all_stats.
const standbyQuery = `SELECT count(*) FILTER (WHERE r.sync_state IN ('sync', 'quorum')),
  count(*) FILTER (WHERE r.sync_state IN ('async', 'potential') AND r.replay_lsn IS NOT NULL AND NOT logical),
  count(*) FILTER (WHERE r.sync_state IS NULL AND NOT logical),
  current_setting('synchronous_standby_names'),
  coalesce(substring(current_setting('synchronous_standby_names') FROM '(?i)^\s*(?:any|first)?\s*(\d+)\s*\('), '1')::int4,
  current_setting('synchronous_commit'), pg_has_role('pg_read_all_stats', 'USAGE')
FROM pg_catalog.pg_stat_replication AS r, LATERAL (SELECT EXISTS (
  SELECT FROM pg_catalog.pg_replication_slots AS s WHERE s.active_pid = r.pid AND s.slot_type = 'logical')) AS l (logical)`

// replication is the columns of standbyQuery.
type replication struct {
	waitedFor, async, hidden int
	names                    string // synchronous_standby_names
	needed                   int    // of them
	commit                   string // synchronous_commit
	seesAll                  bool   // the role has pg_read_all_stats
}

// waits reports whether this session's commits wait for a standby.
func (r replication) waits() bool { return r.names != "" && r.commit != "local" && r.commit != "off" }

// standbys looks whether a failover keeps what was acknowledged, and whether COMMIT waits for a standby that is away.
func (e *examination) standbys(ctx context.Context) error {
	var r replication
	err := e.row(ctx, standbyQuery).Scan(&r.waitedFor, &r.async, &r.hidden, &r.names, &r.needed, &r.commit, &r.seesAll)
	if err != nil || e.has("standby") {
		return err
	}
	if err := cmp.Or(e.commitSkipsStandby(ctx, r), e.statisticsHidden(ctx, r)); err != nil || r.hidden > 0 {
		return err
	}
	switch {
	case r.names == "" && r.async > 0:
		e.advise("standby_async", "replication is asynchronous: a failover can lose the effects and records of recently "+
			"acknowledged messages, and the broker will not redeliver them. If you fail over to a standby, enable synchronous "+
			"replication. Commits will then block whenever no standby is connected",
			typing("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)';", reload))
	case r.waits() && r.waitedFor < r.needed:
		e.broken("standby_missing", fmt.Sprintf("too few synchronous standbys (%d required from %q, %d connected): commits are "+
			"blocked, so no delivery can complete. Start the standby, or disable synchronous replication and accept that "+
			"losing this server can lose messages",
			r.needed, r.names, r.waitedFor),
			typing("ALTER SYSTEM SET synchronous_standby_names = '';", reload))
	}
	return nil
}

// commitSkipsStandby reports a session that opts out of synchronous replication.
func (e *examination) commitSkipsStandby(ctx context.Context, r replication) error {
	if r.names == "" || r.waits() {
		return nil
	}
	f := Finding{Severity: Broken, Name: "synchronous_commit", Text: "synchronous_standby_names is set, but synchronous_commit is " +
		r.commit + ": acks do not wait for the standby, so a failover can lose acknowledged messages"}
	if r.hidden > 0 {
		f.Severity = Advice // this role cannot see whether any receiver is a standby that could take over
	}
	c, err := e.cure(ctx, f.Name)
	e.add(f, c)
	return err
}

// statisticsHidden reports what the role misses without pg_read_all_stats.
func (e *examination) statisticsHidden(ctx context.Context, r replication) error {
	var missed []string
	if r.hidden > 0 {
		missed = append(missed, "doctor cannot tell which standbys are connected or whether they are synchronous")
	}
	if r.waits() && !r.seesAll {
		missed = append(missed, "database/sql drivers other than pgx cannot detect a replication wait that an administrator "+
			"canceled (pgx does not need the role; see docs/replication.md)")
	}
	if missed == nil {
		return nil
	}
	c, err := e.cure(ctx, "standby_hidden")
	e.advise("standby_hidden", "this role lacks pg_read_all_stats: "+strings.Join(missed, "; "), c)
	return err
}
