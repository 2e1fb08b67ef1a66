package txidem

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// oldestServer is the oldest PostgreSQL whose SQL is used here.
const oldestServer = 140000

// Check looks for what a Guard relies on and cannot see while it works:
//
//   - the table: its columns with their types and collations, a valid unique index on exactly the key and no other unique
//     index, no unlogged part, no trigger or rule that fires when a record is made or removed, with [LayoutPartitioned]
//     partitions for the next two days, and whether Citus has distributed it as [Config.Layout] says;
//   - the role: what it needs to process messages, which is USAGE on the schema, SELECT and INSERT, and DELETE where records
//     expire ([Config.Retention], [LayoutBabelQueue]); and row security, as far as it applies to this role;
//   - the server: its version, without a further look if that is too old; fsync, full_page_writes and synchronous_commit;
//   - the session: whether it may write, whether its statements wait for those that do, whether it stores ids as they are
//     (client_encoding), and whether a timeout of its own is shorter than [Config.InFlightWait].
//
// It returns every problem that it found, each a [*CheckError] in one line, joined by [errors.Join]; or nil. Some of
// them leave Process unharmed, and say so. Where it could not look, that is one more error, of another type. Call it when the
// program starts, after the migrations. It only reads, in one transaction of one connection, and waits for a server that is
// away for as long as [Config.Retry] allows.
//
// Findings listed in [Config.AcceptFindings] are omitted. So is fsync on Neon, whose storage service makes commits durable.
//
// It does not see what happens outside that session: whether a failover goes to a standby that lags behind, and so loses
// acknowledged messages, effect and record together; whether the disk keeps what it was told to flush; or what another role
// may do. Of the table of [Config.Former] it checks only the columns. It does not try a claim: further columns and
// constraints of a table made by hand show at the first message, and what the sweeper, Forget, leases, fingerprints and
// results need beyond that, when they are used. The command txidem doctor looks at more.
func (g *Guard) Check(ctx context.Context) error {
	if err := g.ready(); err != nil {
		return err
	}
	var found findings
	err := g.withRetry(ctx, func(s session) error {
		found = nil
		err := s.transact(ctx, func(ask asker) error { return g.check(ctx, ask, &found) })
		if err != nil {
			return withContext(ctx, "check", err)
		}
		return nil
	})
	if err != nil {
		found = append(found, err)
	}
	return errors.Join(slices.DeleteFunc(found, g.accepted)...)
}

// accepted reports whether err is a finding listed in Config.AcceptFindings.
func (g *Guard) accepted(err error) bool {
	var finding *CheckError
	return errors.As(err, &finding) && slices.Contains(g.cfg.AcceptFindings, finding.Name)
}

// acceptanceProblem says why one of the findings cannot be accepted, or returns "".
func acceptanceProblem(names []string) string {
	for _, name := range names {
		if name == "table" || name == "server_version" {
			return fmt.Sprintf("lists %q: Check stops at that finding, so accepting it would hide others", name)
		}
	}
	return ""
}

// check adds what it finds. An error is one of the look itself.
func (g *Guard) check(ctx context.Context, ask asker, found *findings) error {
	supported, err := g.checkServer(ctx, ask, found)
	if err != nil {
		return fmt.Errorf("read the server's settings: %w", err)
	}
	if !supported {
		return nil
	}
	there, err := g.checkTable(ctx, ask, found)
	if err != nil {
		return fmt.Errorf("look at the table: %w", err)
	}
	if !there {
		return nil
	}
	if err := g.checkColumns(ctx, ask, found); err != nil {
		return fmt.Errorf("look at the columns: %w", err)
	}
	if err := g.checkCollation(ctx, ask, found); err != nil {
		return fmt.Errorf("look at the collation: %w", err)
	}
	if err := g.checkHazards(ctx, ask, found); err != nil {
		return fmt.Errorf("look for triggers, rules and indexes: %w", err)
	}
	if err := g.checkPartitions(ctx, ask, found); err != nil {
		return fmt.Errorf("look for partitions: %w", err)
	}
	if err := g.checkDistribution(ctx, ask, found); err != nil {
		return fmt.Errorf("ask Citus for the table: %w", err)
	}
	if err := g.checkFormer(ctx, ask, found); err != nil {
		return fmt.Errorf("look for the former table: %w", err)
	}
	return nil
}

// CheckError is one problem that [Guard.Check] has found.
type CheckError struct {
	// Name says what kind of problem it is, for programs: one word that stays the same. It is the setting's name where a
	// setting is to blame, such as "fsync"; and otherwise one of server_version, standby, table, unlogged, row_security, key,
	// index, trigger, rule, column, collation, collation_version, partitions, distribution, former and privileges.
	Name string

	// Problem says what is wrong, what that means for messages, and what to do.
	Problem string

	kind error // ErrNoTable, or nil
}

func (e *CheckError) Error() string { return "txidem: check: " + e.Problem }

// Unwrap makes errors.Is(err, ErrNoTable) true where there is no table.
func (e *CheckError) Unwrap() error { return e.kind }

type findings []error

// add adds a problem if it is there.
func (f *findings) add(there bool, name, format string, args ...any) {
	if there {
		*f = append(*f, &CheckError{Name: name, Problem: fmt.Sprintf(format, args...)})
	}
}

// checkVersion reports whether the server is older than what is supported.
func checkVersion(ctx context.Context, ask asker, found *findings) (old bool, err error) {
	const query = `SELECT current_setting('server_version'), current_setting('server_version_num')::int4 < $1::int4`
	err = ask.row(ctx, query, []any{oldestServer}, func(row scanner) error {
		var version string
		err := row.Scan(&version, &old)
		found.add(old, "server_version", "the server is PostgreSQL %s, and txidem uses SQL that came with %d: messages and "+
			"migrations can fail: upgrade the server", version, oldestServer/10000)
		return err
	})
	return old, err
}

// durabilityQuery recognizes Neon by a setting that its compute nodes have and every role can read.
const durabilityQuery = `SELECT current_setting('fsync'), current_setting('full_page_writes'),
  current_setting('synchronous_commit'), coalesce(current_setting('neon.timeline_id', true), '') <> ''`

// checkDurability reports settings that let a crash lose a commit. On Neon the local disk is disposable: a commit is durable
// once the safekeepers have it, which act as a synchronous standby.
func checkDurability(ctx context.Context, ask asker, found *findings) error {
	return ask.row(ctx, durabilityQuery, nil, func(row scanner) error {
		var fsync, fullPages, syncCommit string
		var neon bool
		if err := row.Scan(&fsync, &fullPages, &syncCommit, &neon); err != nil {
			return err
		}
		found.add(fsync != "on" && !neon, "fsync", "fsync is %s: a crash of the machine can lose acknowledged messages, and "+
			"corrupt the whole cluster: turn it on", fsync)
		found.add(fullPages != "on", "full_page_writes", "full_page_writes is %s: a crash of the machine can corrupt the "+
			"table: turn it on", fullPages)
		found.add(syncCommit == "off" || neon && syncCommit == "local", "synchronous_commit", "synchronous_commit is %s: a "+
			"crash of the server can lose acknowledged messages: turn it on", syncCommit)
		return nil
	})
}

// serverQuery reads the timeouts in milliseconds. PostgreSQL has transaction_timeout from version 17 on.
const serverQuery = `SELECT pg_catalog.pg_client_encoding()::text,
  current_setting('default_transaction_read_only') = 'on', pg_catalog.pg_is_in_recovery(),
  current_setting('default_transaction_isolation') = 'serializable'
    AND current_setting('default_transaction_deferrable') = 'on',
  (SELECT setting::int8 FROM pg_catalog.pg_settings WHERE name = 'statement_timeout'),
  coalesce((SELECT setting::int8 FROM pg_catalog.pg_settings WHERE name = 'transaction_timeout'), 0)`

// checkServer reports whether the server is one that can answer the questions about the table.
func (g *Guard) checkServer(ctx context.Context, ask asker, found *findings) (supported bool, err error) {
	if old, err := checkVersion(ctx, ask, found); err != nil || old {
		return false, err
	}
	if err := checkDurability(ctx, ask, found); err != nil {
		return false, err
	}
	var encoding string
	var readOnly, standby, deferrable bool
	var statement, transaction int64
	err = ask.row(ctx, serverQuery, nil, func(row scanner) error {
		return row.Scan(&encoding, &readOnly, &standby, &deferrable, &statement, &transaction)
	})
	if err != nil {
		return false, err
	}
	found.add(encoding != "UTF8", "client_encoding", "client_encoding is %s: an id with other than ASCII characters is "+
		"not the one that sessions in UTF8 store, so that its message can run twice: set client_encoding to UTF8; a message that "+
		"is recorded under such an id by then runs again if it comes again", encoding)
	g.checkWritable(standby, readOnly, found)
	found.add(readOnly && deferrable, "default_transaction_deferrable", "the session is serializable, read only and "+
		"deferrable: what is sent outside a transaction waits for all that write: turn default_transaction_deferrable off")
	g.checkTimeout("statement_timeout", statement, found)
	g.checkTimeout("transaction_timeout", transaction, found)
	return true, nil
}

// checkWritable tells a server that takes no writes from a session that was told to make none.
func (g *Guard) checkWritable(standby, readOnly bool, found *findings) {
	asked := readOnly && !standby
	writes := g.cfg.TxOptions.AccessMode == pgx.ReadWrite
	found.add(standby, "standby", "the server is a standby, which takes no claim: connect to the primary, "+
		"by target_session_attrs=read-write for one")
	found.add(asked && !writes, "default_transaction_read_only", "the session is read only, since "+
		"default_transaction_read_only is on for this role, database or connection: turn it off")
	found.add(asked && writes, "default_transaction_read_only", "the session is read only, since "+
		"default_transaction_read_only is on: Process works by the TxOptions, Remember and Forget do not")
}

// checkTimeout looks at a timeout of the session, 0 meaning none. It ends a wait for a copy in flight when it is shorter.
func (g *Guard) checkTimeout(setting string, ms int64, found *findings) {
	limit := time.Duration(ms) * time.Millisecond
	found.add(ms > 0 && limit <= g.cfg.InFlightWait, setting, "%s is %s and InFlightWait is %s: a wait for a copy in "+
		"flight is cut off by the former: raise %s, or lower InFlightWait", setting, limit, g.cfg.InFlightWait, setting)
}
