package deadletter

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/txidem"
)

// Group describes some letters of one consumer and source.
type Group struct {
	Consumer string
	Source   string

	// Cause and Pattern are set by [Store.Groups]. Pattern is the first line of the letters' errors, with each word that contains
	// a digit replaced by "#", and cut at 200 bytes.
	Cause   txidem.Cause
	Pattern string

	Letters int64
	Oldest  time.Time // the earliest FailedAt

	Marked   int64
	DueSince time.Time // since when a marked letter has been waiting for a consumer; zero if none is
}

const countSQL = `SELECT consumer, source, %[2]s, count(*), min(failed_at), count(retry_at), min(retry_at) FILTER (WHERE retry_at <= now())
FROM %[1]s WHERE %[3]s GROUP BY 1, 2, 3, 4 ORDER BY %[4]s`

// Count returns one Group for each consumer and source with matching letters, sorted by those names. It reads every matching row
// without its content, and ignores Limit.
func (s *Store) Count(ctx context.Context, f Filter) ([]Group, error) {
	return s.count(ctx, f, "''::text, ''::text", "1, 2")
}

// Groups is like [Store.Count], but also groups by cause and error pattern. It returns the largest groups first.
func (s *Store) Groups(ctx context.Context, f Filter) ([]Group, error) {
	return s.count(ctx, f, "cause, error_pattern", "5 DESC, 1, 2, 3, 4 LIMIT @limit")
}

func (s *Store) count(ctx context.Context, f Filter, causeAndPattern, order string) ([]Group, error) {
	condition, _, args := s.where(f)
	args["limit"] = cmp.Or(f.Limit, DefaultLimit)
	groups, err := collect(ctx, s, f, fmt.Sprintf(countSQL, s.table, causeAndPattern, condition, order), args, scanGroup)
	return groups, s.explain("count the letters", err)
}

func scanGroup(row dbconn.Row) (g Group, err error) {
	var due pgtype.Timestamptz
	err = row.Scan(&g.Consumer, &g.Source, &g.Cause, &g.Pattern, &g.Letters, &g.Oldest, &g.Marked, &due)
	g.DueSince = due.Time
	return g, err
}
