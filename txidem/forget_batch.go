package txidem

import (
	"context"
	"slices"
	"time"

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
func (f *forgetter) removeBatch(ctx context.Context, batch []int) (removed removals, err error) {
	err = f.g.withRetry(ctx, func(s session) error {
		if f.sql == (sqlgen.Forget{}) {
			f.sql = sqlgen.NewForget(f.g.table())
		}
		removed = make(removals, len(batch))
		return s.commit(ctx, readCommitted, func(ask asker) error {
			if err := f.remove(ctx, ask, batch, removed); err != nil {
				return f.g.explain(ctx, "delete the records", withReadOnly(nil, err))
			}
			return nil
		})
	})
	return removed, err
}

// remove claims before it deletes, as Forget does: a DELETE does not see an uncommitted claim, whose record would appear
// afterwards. A record that a first DELETE finds needs no claim, because its key cannot be inserted concurrently. That does
// not hold with a former table, where the same id can be in flight in the other table.
func (f *forgetter) remove(ctx context.Context, ask asker, batch []int, removed removals) error {
	if err := f.configure(ctx, ask, forgetLockWait, forgetStatementTime); err != nil {
		return err
	}
	moving := f.g.cfg.Former != ""
	if !moving {
		if err := ask.all(ctx, f.sql.Delete, f.keys(batch).withRange(), removed.scan(true)); err != nil || len(removed) == len(batch) {
			return err
		}
		batch = slices.DeleteFunc(slices.Clone(batch), func(i int) bool { return removed[f.ids[i]] })
	}
	if err := ask.all(ctx, f.sql.Claim, f.keys(batch).args(sqlgen.Timeout(forgetLockWait)), removed.scan(false)); err != nil {
		return err
	}
	if err := ask.all(ctx, f.sql.Delete, f.keys(batch).withRange(), removed.scan(true)); err != nil || !moving {
		return err
	}
	// Move may have copied records while the DELETE waited for it.
	return ask.all(ctx, f.sql.Delete, f.keys(batch).withRange(), removed.scan(true))
}

// scan notes the id in a row, unless an earlier statement has decided it.
func (r removals) scan(hadRecord bool) func(scanner) error {
	var id string
	return func(row scanner) error {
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
func (f *forgetter) lookUp(ctx context.Context, batch []int) (map[string]record, error) {
	records := make(map[string]record, len(batch))
	read := func(ask asker) error {
		if err := f.configure(ctx, ask, f.g.cfg.InFlightWait, sqlgen.MaxTimeout); err != nil {
			return err
		}
		return ask.all(ctx, f.g.statements(&message{}).Look.Many, f.keys(batch).args(), func(row scanner) error {
			var id string
			found, err := scanRecord(row, &id)
			if found.state != sqlgen.RecordNone {
				records[id] = found
			}
			return err
		})
	}
	return records, f.g.withRetry(ctx, func(s session) error { return s.transact(ctx, read) })
}

func (f *forgetter) configure(ctx context.Context, ask asker, lockWait, statementTime time.Duration) error {
	wait := sqlgen.Timeout(lockWait)
	for _, statement := range f.g.bounds(wait) {
		if err := ask.all(ctx, statement, nil, nil); err != nil {
			return err
		}
	}
	return ask.row(ctx, sqlgen.ConfigureForget, []any{wait, sqlgen.Timeout(statementTime), f.g.idle}, func(row scanner) error {
		return row.Scan(new(string))
	})
}

// batchKeys are the keys of a batch's records. Only a partitioned table has times.
type batchKeys struct {
	consumer string
	ids      []string
	times    []time.Time
}

func (f *forgetter) keys(batch []int) batchKeys {
	k := batchKeys{consumer: f.g.cfg.Consumer, ids: make([]string, len(batch))}
	for n, i := range batch {
		k.ids[n] = f.ids[i]
		if f.g.partitioned() {
			made, _ := f.g.timeOf(f.ids[i], time.Time{}) // admit has checked it
			k.times = append(k.times, made)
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
	for i, made := range k.times {
		texts[i] = made.Format(time.RFC3339Nano)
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
