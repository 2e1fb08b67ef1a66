package deadletter

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/txidem/txidem-go/internal/dbconn"
)

// batchSize is the most letters that one transaction of Retry or Discard changes.
const batchSize = 1000

// changeSQL returns the newest id, the last id of the batch, and how many letters changed.
const changeSQL = `WITH batch AS (SELECT id FROM %[1]s WHERE %[3]s AND id <= @newest ORDER BY %[4]s LIMIT @limit),
  changed AS (%[2]s WHERE id = ANY (ARRAY(SELECT id FROM batch)) RETURNING 1)
SELECT (SELECT coalesce(max(id), 0) FROM %[1]s), (SELECT coalesce(max(id), 0) FROM batch), (SELECT count(*) FROM changed)`

// Retry marks the matching letters for [Store.Run], and returns their number, including those that were already marked. It does
// not wait for the retries.
//
// Letters stored after the call began are left alone. It commits in batches: after an error, the count covers the batches that
// are known to have committed.
func (s *Store) Retry(ctx context.Context, f Filter) (int64, error) {
	n, err := s.change(ctx, f, s.sql(`UPDATE %[1]s SET retry_at = coalesce(retry_at, now()), retry_starts = 0`))
	return n, s.explain("mark the letters", err)
}

// Discard deletes the matching letters for good, and returns their number. The zero Filter deletes all. A retry that is in
// progress can still take effect. It commits as [Store.Retry] does.
func (s *Store) Discard(ctx context.Context, f Filter) (int64, error) {
	n, err := s.change(ctx, f, s.sql(`DELETE FROM %[1]s`))
	return n, s.explain("discard the letters", err)
}

func (s *Store) change(ctx context.Context, f Filter, action string) (total int64, err error) {
	if err := f.validate(); err != nil {
		return 0, err
	}
	condition, order, args := s.where(f)
	statement := fmt.Sprintf(changeSQL, s.table, action, condition, order)
	limit, bound := cmp.Or(int64(f.Limit), math.MaxInt64), int64(math.MaxInt64)
	for total < limit {
		var newest, last, changed int64
		args["newest"], args["limit"] = bound, min(limit-total, batchSize)
		err := s.transact(ctx, writing, func(q dbconn.Querier) error { return q.Row(ctx, statement, args).Scan(&newest, &last, &changed) })
		if err != nil || last == 0 {
			return total, err
		}
		args["after"], bound, total = last, min(bound, newest), total+changed
		if f.Progress != nil {
			f.Progress(total)
		}
	}
	return total, nil
}
