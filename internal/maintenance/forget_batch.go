package maintenance

import (
	"context"
	"slices"
	"time"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/record"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// A batch keeps the records that it has deleted locked, so it gives up early: when one wait, or one statement with all its
// waits, takes longer than this.
const (
	forgetLockWait      = 10 * time.Millisecond
	forgetStatementTime = 500 * time.Millisecond
)

// removals says for each id whether it had a record. An id is absent if the batch could not decide, as for a lease.
type removals map[string]bool

// removeBatch forgets the messages in one transaction.
func (f *Forget) removeBatch(ctx context.Context, batch []int) (removed removals, err error) {
	err = f.Table.Pool.Do(ctx, func(s dbconn.Session) error {
		if f.sql == (sqlgen.Forget{}) {
			f.sql = sqlgen.NewForget(f.Table.Spec())
		}
		removed = make(removals, len(batch))
		return s.Write(ctx, dbconn.ReadCommitted, func(q dbconn.Querier) error {
			return f.Table.Explain(ctx, "delete the records", f.remove(ctx, q, batch, removed))
		})
	})
	return removed, err
}

// remove claims before it deletes, as Guard.Forget does: a DELETE does not see an uncommitted claim, whose record would appear
// afterwards. A record that a first DELETE finds needs no claim, because its key cannot be inserted concurrently. That does
// not hold with a former table, where the same id can be in flight in the other table.
func (f *Forget) remove(ctx context.Context, q dbconn.Querier, batch []int, removed removals) error {
	if err := f.configure(ctx, q, forgetLockWait, forgetStatementTime); err != nil {
		return err
	}
	moving := f.Table.Former != ""
	if !moving {
		if err := q.Each(ctx, f.sql.Delete, f.keys(batch).withRange(), removed.scan(true)); err != nil || len(removed) == len(batch) {
			return err
		}
		batch = slices.DeleteFunc(slices.Clone(batch), func(i int) bool { return removed[f.IDs[i]] })
	}
	if err := q.Each(ctx, f.sql.Claim, f.keys(batch).args(sqlgen.Timeout(forgetLockWait)), removed.scan(false)); err != nil {
		return err
	}
	if err := q.Each(ctx, f.sql.Delete, f.keys(batch).withRange(), removed.scan(true)); err != nil || !moving {
		return err
	}
	// Move may have copied records while the DELETE waited for it.
	return q.Each(ctx, f.sql.Delete, f.keys(batch).withRange(), removed.scan(true))
}

// scan notes the id in a row, unless an earlier statement has decided it.
func (r removals) scan(hadRecord bool) func(dbconn.Row) error {
	var id string
	return func(row dbconn.Row) error {
		if err := row.Scan(&id); err != nil {
			return err
		}
		if _, decided := r[id]; !decided {
			r[id] = hadRecord
		}
		return nil
	}
}

// lookUp reads the records of the messages.
func (f *Forget) lookUp(ctx context.Context, batch []int) (record.ByID, error) {
	records := make(record.ByID, len(batch))
	return records, f.Table.Pool.Read(ctx, func(q dbconn.Querier) error {
		if err := f.configure(ctx, q, f.Table.InFlightWait, sqlgen.MaxTimeout); err != nil {
			return err
		}
		return q.Each(ctx, f.Table.Statements(&record.Message{}).Look.Many, f.keys(batch).args(), records.Scanner())
	})
}

func (f *Forget) configure(ctx context.Context, q dbconn.Querier, lockWait, statementTime time.Duration) error {
	if err := boundShardWaits(ctx, q, f.Table, lockWait); err != nil {
		return err
	}
	return q.Run(ctx, sqlgen.ConfigureForget, sqlgen.Timeout(lockWait), sqlgen.Timeout(statementTime), f.Table.IdleTimeout)
}

// batchKeys are the keys of a batch's records. Only a partitioned table has times.
type batchKeys struct {
	consumer string
	ids      []string
	times    []time.Time
}

func (f *Forget) keys(batch []int) batchKeys {
	k := batchKeys{consumer: f.Table.Consumer, ids: make([]string, len(batch))}
	for n, i := range batch {
		k.ids[n] = f.IDs[i]
		if f.Table.Layout.TimeInKey() {
			created, _ := f.Table.TimeOf(f.IDs[i], time.Time{}) // the id is valid
			k.times = append(k.times, created)
		}
	}
	return k
}

// args returns the parameters of a statement: the ids, the consumer, others, and the times.
func (k batchKeys) args(others ...any) []any {
	args := append([]any{sqlgen.Array(k.ids), k.consumer}, others...)
	if k.times == nil {
		return args
	}
	texts := make([]string, len(k.times))
	for i, created := range k.times {
		texts[i] = created.Format(time.RFC3339Nano)
	}
	return append(args, sqlgen.Array(texts))
}

// withRange is args, followed by the earliest and the latest time.
func (k batchKeys) withRange() []any {
	if k.times == nil {
		return k.args()
	}
	return append(k.args(), slices.MinFunc(k.times, time.Time.Compare), slices.MaxFunc(k.times, time.Time.Compare))
}
