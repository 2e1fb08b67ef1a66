package main

import (
	"context"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/integration/bench/results"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// vacuumRounds is in the order in which a table grows: a larger share needs more room.
var vacuumRounds = []results.Vacuum{{Share: 0.01, Rounds: 5}, {Share: 0.05, Rounds: 4}, {Share: 0.2, Rounds: 3}}

// aging is a table whose records are of all ages. The clock is the number of the record that expires next: the retention
// shrinks, and no time has to pass.
type aging struct {
	lab            *lab
	records        int // that are there at a time
	oldest, newest int
	began          time.Time // the time of record 0, by the server's clock
}

const (
	agingTable = "bench_aging"
	agingSpan  = 100 * 24 * time.Hour // between the oldest record and the newest
)

// fillAging goes on in the order of time.
const fillAging = `INSERT INTO ` + agingTable + ` (message_id, consumer, processed_at)
SELECT lpad(to_hex(n), 12, '0') || substr(gen_random_uuid()::text, 13), $1::text, $4::timestamptz + n * $5::interval
FROM generate_series($2::int, $3::int) AS n`

// vacuums sweeps and vacuums as autovacuum would, at its pace.
func (l *lab) vacuums(ctx context.Context, records int) (all []results.Vacuum, err error) {
	if _, err := migrations.Apply(ctx, l.own, &migrations.Config{Table: agingTable}); err != nil {
		return nil, err
	}
	if err := l.exec(ctx, `ALTER TABLE `+agingTable+` SET (autovacuum_enabled = off)`); err != nil {
		return nil, err
	}
	a := &aging{lab: l, records: records}
	if err := l.own.QueryRow(ctx, `SELECT now() - 4 * $1::interval`, agingSpan).Scan(&a.began); err != nil {
		return nil, err
	}
	if err := a.add(ctx, records); err != nil {
		return nil, err
	}
	if err := l.exec(ctx, `VACUUM ANALYZE `+agingTable); err != nil {
		return nil, err
	}
	full, err := a.size(ctx)
	for _, v := range vacuumRounds {
		if err == nil {
			err = a.measure(ctx, &v)
		}
		if err != nil {
			return nil, err
		}
		var size float64
		size, err = a.size(ctx)
		v.Size = size / full
		l.say("VACUUM after %.0f %%: %.1f s per million records removed, %.2f times the initial size", v.Share*100, v.Seconds, v.Size)
		all = append(all, v)
	}
	return all, err
}

// measure lets records come and go.
func (a *aging) measure(ctx context.Context, v *results.Vacuum) error {
	var removed results.Removal
	for range v.Rounds {
		n := int(v.Share * float64(a.records))
		if err := a.add(ctx, n); err != nil {
			return err
		}
		deleted, err := a.expire(ctx, n)
		if err != nil {
			return err
		}
		round := results.Removal{Deleted: deleted}
		if err := a.lab.vacuum(ctx, agingTable, &round); err != nil {
			return err
		}
		removed.Deleted += deleted
		removed.VacuumSeconds += round.VacuumSeconds
		removed.VacuumBytes += round.VacuumBytes * float64(deleted)
	}
	v.Seconds = removed.VacuumSeconds / float64(removed.Deleted) * 1e6
	v.Bytes = removed.VacuumBytes / float64(removed.Deleted)
	return nil
}

func (a *aging) add(ctx context.Context, n int) error {
	for last := a.newest + n; a.newest < last; {
		next := min(a.newest+fillStep, last)
		err := a.lab.exec(ctx, fillAging, consumer, a.newest+1, next, a.began, a.tick())
		if err != nil {
			return fmt.Errorf("fill %s: %w", agingTable, err)
		}
		a.newest = next
	}
	return nil
}

// tick is the time between two records.
func (a *aging) tick() time.Duration { return agingSpan / time.Duration(a.records) }

// expire sweeps the n oldest records, or some more or less.
func (a *aging) expire(ctx context.Context, n int) (int64, error) {
	a.oldest += n
	var age time.Duration
	err := a.lab.own.QueryRow(ctx, `SELECT now() - $1::timestamptz`, a.began.Add(time.Duration(a.oldest)*a.tick())).Scan(&age)
	if err != nil {
		return 0, err
	}
	guard, err := txidem.New(a.lab.own, &txidem.Config{Consumer: consumer, Table: agingTable, Retention: age})
	if err != nil {
		return 0, err
	}
	result, err := guard.Sweep(ctx, txidem.SweepOptions{Pause: time.Millisecond})
	return result.Deleted, err
}

func (a *aging) size(ctx context.Context) (bytes float64, err error) {
	err = a.lab.own.QueryRow(ctx, `SELECT pg_total_relation_size($1::text::regclass)::float8`, agingTable).Scan(&bytes)
	return bytes, err
}
