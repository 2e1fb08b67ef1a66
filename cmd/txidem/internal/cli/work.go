package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/txidem"
)

// work is a transaction that has claimed messages, or waits to.
type work struct {
	PID         uint32   `json:"pid"` // of the server process
	Role        string   `json:"role"`
	Application string   `json:"application"`
	Client      string   `json:"client"` // its address; empty for a Unix socket
	State       string   `json:"state"`
	Seconds     float64  `json:"seconds"` // since the transaction began
	WaitsFor    []uint32 `json:"waits_for"`
}

// atWork returns the transactions that have claimed messages in the table, the oldest first.
func atWork(ctx context.Context, pool *pgxpool.Pool, c *txidem.Config) ([]work, error) {
	rows, err := pool.Query(ctx, workQuery, qualified(c))
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, pgx.RowToStructByPos[work])
}

// blockers returns those that a session waits for.
func blockers(ctx context.Context, pool *pgxpool.Pool, c *txidem.Config, pid uint32) ([]work, error) {
	all, err := atWork(ctx, pool, c)
	i := slices.IndexFunc(all, func(w work) bool { return w.PID == pid })
	if err != nil || i < 0 {
		return nil, err
	}
	waiting := all[i]
	return slices.DeleteFunc(all, func(w work) bool { return !slices.Contains(waiting.WaitsFor, w.PID) }), nil
}

func printWork(w *printer, all []work) {
	rows := [][]any{{"PID", "DURATION", "STATE", "BLOCKED BY", "ROLE", "APPLICATION", "CLIENT"}}
	for _, one := range all {
		since := time.Duration(one.Seconds * float64(time.Second)).Round(time.Millisecond).String()
		if one.State == "" {
			since = "unknown" // the role cannot see this session
		}
		rows = append(rows, []any{one.PID, since, one.State, pids(one.WaitsFor), one.Role, one.Application, one.Client})
	}
	w.table(rows)
}

func pids(all []uint32) string {
	if len(all) == 0 {
		return "-"
	}
	text := fmt.Sprint(all)
	return text[1 : len(text)-1]
}
