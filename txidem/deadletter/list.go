package deadletter

import (
	"cmp"
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/dbconn"
)

// pageBytes ends a page of large letters.
const pageBytes = 128 << 20

// listSQL passes large values through the window as TOAST pointers, so it reads only those that it returns.
const listSQL = `SELECT ` + summaryColumns + `, %[2]s FROM (
  SELECT *, sum(size) OVER (ORDER BY id) - size AS preceding_bytes
  FROM (SELECT * FROM %[1]s WHERE %[3]s ORDER BY %[4]s LIMIT @limit) AS matching
) AS page WHERE @omit_content OR preceding_bytes < @page_bytes ORDER BY id`

// List returns a page of matching letters, in the order of their IDs. A page also ends once it has 128 MiB of content, so only an
// empty page is certain to be the last. See [Filter.After].
func (s *Store) List(ctx context.Context, f Filter) ([]Letter, error) {
	condition, order, args := s.where(f)
	args["limit"], args["omit_content"], args["page_bytes"] = cmp.Or(f.Limit, DefaultLimit), f.OmitContent, pageBytes
	content := contentColumns
	if f.OmitContent {
		content = noContent
	}
	letters, err := collect(ctx, s, f, fmt.Sprintf(listSQL, s.table, content, condition, order), args, func(row dbconn.Row) (Letter, error) {
		l, _, err := scanLetter(row)
		return l, err
	})
	return letters, s.explain("list the letters", err)
}

// collect returns the rows of a query for a filter.
func collect[T Letter | Group](
	ctx context.Context, s *Store, f Filter, query string, args pgx.NamedArgs, scan func(dbconn.Row) (T, error),
) (all []T, err error) {
	if err := f.validate(); err != nil {
		return nil, err
	}
	err = s.transact(ctx, reading, func(q dbconn.Querier) error {
		all = nil
		return q.Each(ctx, query, []any{args}, func(row dbconn.Row) error {
			one, err := scan(row)
			all = append(all, one)
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}
