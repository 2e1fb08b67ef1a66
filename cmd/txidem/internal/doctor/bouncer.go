package doctor

import (
	"context"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
)

// bouncer is what PgBouncer says of itself; nothing where its console does not admit this role, or for another pooler.
type bouncer struct {
	version  string // such as "PgBouncer 1.18.0"
	settings map[string]string
}

func (e *examination) askBouncer(ctx context.Context) (b bouncer) {
	conn, err := e.connect(ctx, "pgbouncer")
	if err != nil {
		return b
	}
	defer conn.Close(context.WithoutCancel(ctx))
	if err := conn.QueryRow(ctx, "SHOW VERSION").Scan(&b.version); err != nil {
		return b
	}
	rows, _ := conn.Query(ctx, "SHOW CONFIG") // an error leaves the settings unknown
	settings, _ := pgx.CollectRows(rows, pgx.RowToMap)
	b.settings = map[string]string{}
	for _, s := range settings {
		key, _ := s["key"].(string)
		b.settings[key], _ = s["value"].(string)
	}
	return b
}

func (b bouncer) name() string {
	if b.version == "" {
		return "the pooler"
	}
	return b.version
}

// poolerTimeouts compares those of PgBouncer, which are in seconds, with the time that handlers take.
func (e *examination) poolerTimeouts(b bouncer) {
	for _, name := range []string{"transaction_timeout", "idle_transaction_timeout", "query_timeout"} {
		seconds, _ := strconv.ParseFloat(b.settings[name], 64)
		limit := time.Duration(seconds * float64(time.Second))
		if limit > 0 && limit <= e.HandlerTime {
			e.tooShort("pgbouncer_"+name, limit, cure{text: ". Raise " + name + " in pgbouncer.ini and reload PgBouncer"})
		}
	}
}
