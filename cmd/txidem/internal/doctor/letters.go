package doctor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/cmd/txidem/internal/age"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/sqlgen"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

const (
	overdue    = 5 * time.Minute  // how long a marked letter can wait for a consumer without a finding
	countLimit = 10 * time.Second // keeps a locked dead-letter table from holding back the other findings
)

// letterTableQuery returns a letterTable, or no row if table $1 does not exist.
const letterTableQuery = `SELECT relpersistence <> 'p', has_table_privilege(oid, 'SELECT'),
  has_table_privilege(oid, 'INSERT') AND has_table_privilege(oid, 'UPDATE') AND has_table_privilege(oid, 'DELETE'),
  row_security_active(oid), quote_ident(current_user), (extract(epoch FROM now()) * 1e6)::int8
FROM pg_catalog.pg_class WHERE oid = to_regclass($1::text)`

type letterTable struct {
	name                                      string // qualified and quoted
	unlogged, readable, writable, rowSecurity bool
	role                                      string
	nowMicros                                 int64
}

// deadLetters checks the dead-letter table, if there is one. Only an unlogged table is broken. A letter is a message that is kept
// safely, and a role without privileges may belong to a service that does not use the table.
func (e *examination) deadLetters(ctx context.Context) error {
	t := letterTable{name: sqlgen.Qualify(e.config.Schema, sqlgen.DeadLetterTable)}
	err := e.row(ctx, letterTableQuery, t.name).Scan(&t.unlogged, &t.readable, &t.writable, &t.rowSecurity, &t.role, &t.nowMicros)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}
	if t.unlogged {
		e.broken("dead_letters_unlogged", "table "+t.name+" is unlogged: a crash or failover loses all dead letters, whose "+
			"messages have already been acked", typing("ALTER TABLE "+t.name+" SET LOGGED; -- locks the table while it rewrites it"))
	}
	if !t.readable || !t.writable {
		e.advise("dead_letters_privileges", "the role lacks SELECT, INSERT, UPDATE or DELETE on "+t.name+": a consumer with a "+
			"DeadLetterStore cannot start. Grant them if a service uses one",
			typing("GRANT SELECT, INSERT, UPDATE, DELETE ON "+t.name+" TO "+t.role+";"))
	}
	if t.rowSecurity {
		e.advise("dead_letters_privileges", "row-level security applies to this role on "+t.name+": unless a policy allows it, "+
			"dead letters cannot be stored, counted or retried", typing("ALTER TABLE "+t.name+" DISABLE ROW LEVEL SECURITY;"))
	}
	if err := e.lettersExposed(ctx, t.name); err != nil || !t.readable {
		return err
	}
	return e.countLetters(ctx, time.UnixMicro(t.nowMicros))
}

func (e *examination) lettersExposed(ctx context.Context, table string) error {
	all, err := rows(ctx, e, pgx.RowToStructByPos[exposure], exposedQuery, []string{table}, anonymousRoles)
	for _, x := range all {
		e.advise("dead_letters_exposed", fmt.Sprintf("table %s is exposed to %s: read access reveals message bodies, and write "+
			"access can delete messages or pass new ones to a handler. Revoke the privileges, unless a service needs them",
			table, x.Grantee), x.revoke())
	}
	return err
}

func (e *examination) countLetters(ctx context.Context, now time.Time) error {
	store, err := deadletter.New(e.pool, &deadletter.Config{Schema: e.config.Schema, AllConsumers: true})
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, countLimit)
	defer cancel()
	sources, err := store.Count(limited, deadletter.Filter{})
	state := pgerr.State(err)
	if err != nil && ctx.Err() == nil && (limited.Err() != nil || state == pgerr.QueryCanceled || state == pgerr.LockNotAvailable) {
		e.advise("dead_letters", "counting the dead letters timed out: their table is locked or very large", e.letterStats())
		return nil
	}
	e.reportLetters(sources, now)
	e.reportOverdue(sources, now)
	return err
}

func (e *examination) reportLetters(sources []deadletter.Group, now time.Time) {
	letters, oldest := map[string]int64{}, map[string]time.Duration{}
	for _, g := range sources {
		letters[g.Consumer] += g.Letters
		oldest[g.Consumer] = max(oldest[g.Consumer], now.Sub(g.Oldest))
	}
	for _, consumer := range slices.Sorted(maps.Keys(letters)) {
		text := fmt.Sprintf("consumer %q has %s, and the oldest failed %s ago: fix the cause and retry, or discard",
			consumer, english.Plural(int(letters[consumer]), "dead letter", ""), age.String(oldest[consumer]))
		e.add(Finding{Severity: Advice, Name: "dead_letters", about: consumer, Text: text}, e.letterStats("--consumer", consumer))
	}
}

func (e *examination) reportOverdue(sources []deadletter.Group, now time.Time) {
	for _, g := range sources {
		if g.DueSince.IsZero() || now.Sub(g.DueSince) < overdue {
			continue
		}
		about := fmt.Sprintf("consumer %q and source %q", g.Consumer, g.Source)
		text := fmt.Sprintf("a retry for %s has been due for %s (%d marked): unless that number is falling, no consumer with a "+
			"DeadLetterStore is running for this source", about, age.String(now.Sub(g.DueSince)), g.Marked)
		e.add(Finding{Severity: Advice, Name: "dead_letters_due", about: about, Text: text},
			e.letterStats("--consumer", g.Consumer, "--source", g.Source))
	}
}

func (e *examination) letterStats(filters ...string) cure {
	return cure{text: ". For details" + e.Commands.Note, commands: []string{e.Commands.Dead(append([]string{"stats"}, filters...)...)}}
}
