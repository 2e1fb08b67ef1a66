package deadletter

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/retry"
)

// A lease moves a letter's retry_at into the future. A row lock would need a second connection while the handler runs.
//
// Leases only avoid wasted work, so they have no fencing token. If two processes retry one letter, the claim lets one of them take
// effect. Either may then delete the letter, or leave it with its own error.

// renewals is how often a lease is renewed within its duration.
const renewals = 3

const (
	// takeSQL reads one entry of the partial index per source, and writes nothing if no letter is due.
	takeSQL = `UPDATE %[1]s SET retry_at = now() + @delay * interval '1 millisecond', retry_starts = retry_starts + 1
WHERE id = (
  SELECT due.id FROM unnest(@sources::text[]) AS wanted (name), LATERAL (
    SELECT id FROM %[1]s WHERE consumer = @consumer AND source = wanted.name AND retry_at <= now()
    ORDER BY retry_at, id LIMIT 1 FOR UPDATE SKIP LOCKED) AS due
  LIMIT 1)
RETURNING ` + summaryColumns + `, ` + contentColumns

	renewSQL = `UPDATE %[1]s SET retry_at = now() + @delay * interval '1 millisecond' WHERE id = @id AND retry_at IS NOT NULL`

	postponeSQL = `UPDATE %[1]s SET retry_at = now() + @delay * interval '1 millisecond', retry_starts = greatest(retry_starts - 1, 0)
WHERE id = @id`

	// In failSQL, retry_starts is 0 if the letter was marked again during the attempt.
	failSQL = `UPDATE %[1]s SET retry_at = CASE WHEN retry_starts = 0 THEN now() END, attempts = attempts + 1, last_failed_at = now(),
  error = @error, error_pattern = @error_pattern, cause = CASE WHEN @committed THEN '` + string(CauseCommitted) + `' ELSE cause END
WHERE id = @id`

	removeSQL = `DELETE FROM %[1]s WHERE id = @id`
)

// lease is a letter that this process is retrying.
type lease struct {
	s      *Store
	letter Letter
	starts int // since it was marked, this one included
}

// take leases a letter that is due. It returns nil if there is none, or after an error.
func (s *Store) take(ctx context.Context, sources []string) (*lease, error) {
	ctx, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()
	held := &lease{s: s}
	args := pgx.NamedArgs{"consumer": s.cfg.Consumer, "sources": sources, "delay": s.cfg.Lease.Milliseconds()}
	err := s.transact(ctx, writing, func(q dbconn.Querier) (err error) {
		held.letter, held.starts, err = scanLetter(q.Row(ctx, s.sql(takeSQL), args))
		return err
	})
	switch {
	case err == nil:
		return held, nil
	case errors.Is(err, pgx.ErrNoRows):
		return nil, nil
	default:
		return nil, s.explain("poll for marked letters", err)
	}
}

// during renews the lease while f runs, even after ctx has ended. A renewal fails or waits if the handlers hold the whole pool.
func (l *lease) during(ctx context.Context, f func() error) error {
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	var renewing sync.WaitGroup
	defer renewing.Wait()
	defer stop()
	renewing.Go(func() {
		for retry.Sleep(ctx, l.s.cfg.Lease/renewals) {
			_ = l.update(ctx, renewSQL, pgx.NamedArgs{"delay": l.s.cfg.Lease.Milliseconds()}) // at worst, the lease is lost
		}
	})
	return f()
}

func (l *lease) log(ctx context.Context, level slog.Level, text string, attrs ...slog.Attr) {
	l.s.cfg.Logger.LogAttrs(ctx, level, "deadletter: "+text, append([]slog.Attr{
		slog.String("source", l.letter.Source), slog.Int64("letter", l.letter.ID), slog.String("id", l.letter.MessageID),
	}, attrs...)...)
}

func (l *lease) remove(ctx context.Context) error {
	l.log(ctx, slog.LevelInfo, "retry succeeded")
	return l.end(ctx, removeSQL, pgx.NamedArgs{})
}

func (l *lease) fail(ctx context.Context, failure error) error {
	l.log(ctx, slog.LevelError, "retry failed; keeping the letter", slog.Any("error", failure))
	text, committed := failure.Error(), errors.Is(failure, handlertx.ErrEnded)
	return l.end(ctx, failSQL, pgx.NamedArgs{"error": storable(text, maxError), "error_pattern": pattern(text), "committed": committed})
}

// postpone leaves the letter marked, and does not count the attempt.
func (l *lease) postpone(ctx context.Context, delay time.Duration) error {
	return l.end(ctx, postponeSQL, pgx.NamedArgs{"delay": delay.Milliseconds()})
}

// end records the result of the retry. It outlives ctx by dbconn.CleanupTimeout. If it fails, the lease expires.
func (l *lease) end(ctx context.Context, statement string, args pgx.NamedArgs) error {
	grace, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(dbconn.CleanupTimeout, cancel) })()
	return l.s.explain("record the result of a retry", l.update(grace, statement, args))
}

func (l *lease) update(ctx context.Context, statement string, args pgx.NamedArgs) error {
	ctx, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()
	args["id"] = l.letter.ID
	return l.s.transact(ctx, writing, func(q dbconn.Querier) error { return q.Run(ctx, l.s.sql(statement), args) })
}
