package doctor

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// timeout is what a timeout that is shorter than a handler does to it.
type timeout struct {
	severity Severity
	means    string
}

var (
	ofTransactions = timeout{Broken, "a delivery fails whenever its transaction exceeds the timeout"}
	ofIdleness     = timeout{Broken, "a delivery fails whenever its handler is idle for longer than the timeout, for example " +
		"while calling another service"}
	ofStatements = timeout{Advice, "a delivery fails whenever one of its statements exceeds the timeout"}
)

// timeouts of sessions, and of PgBouncer.
var knownTimeouts = map[string]timeout{
	"transaction_timeout": ofTransactions, "pgbouncer_transaction_timeout": ofTransactions,
	"idle_in_transaction_session_timeout": ofIdleness, "pgbouncer_idle_transaction_timeout": ofIdleness,
	"statement_timeout": ofStatements, "pgbouncer_query_timeout": ofStatements,
}

const timeoutQuery = `SELECT name, setting::int8 FROM pg_catalog.pg_settings
WHERE name = ANY (ARRAY['statement_timeout', 'transaction_timeout', 'idle_in_transaction_session_timeout'])
  AND setting::int8 > 0 ORDER BY name`

// timeouts compares those of the session with the time that handlers take.
func (e *examination) timeouts(ctx context.Context) error {
	if e.HandlerTime == 0 {
		return nil
	}
	type setting struct {
		Name string
		MS   int64
	}
	settings, err := rows(ctx, e, pgx.RowToStructByPos[setting], timeoutQuery)
	if err != nil {
		return err
	}
	for _, s := range settings {
		limit := time.Duration(s.MS) * time.Millisecond
		if limit > e.HandlerTime || e.has(s.Name) {
			continue
		}
		c, err := e.cure(ctx, s.Name)
		if err != nil {
			return err
		}
		e.tooShort(s.Name, limit, c)
	}
	return nil
}

func (e *examination) tooShort(name string, limit time.Duration, c cure) {
	t := knownTimeouts[name]
	e.add(Finding{Severity: t.severity, Name: name, Text: fmt.Sprintf("%s is %s, but handlers take up to %s: %s",
		name, limit, e.HandlerTime, t.means)}, c)
}
