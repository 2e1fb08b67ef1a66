package brokers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/integration/harness/child"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// The environment of a worker: this very test binary, as a consumer that is there to be killed.
const (
	envBroker  = "TXIDEM_BROKERS_NAME"
	envAddress = "TXIDEM_BROKERS_ADDRESS"
	envDSN     = "TXIDEM_BROKERS_DSN"
	envPlace   = "TXIDEM_BROKERS_PLACE" // its number among the workers, which one that replaces it has too
	envVersion = "TXIDEM_BROKERS_VERSION"
)

// consumerName is that of the guard and the store.
const consumerName = "suite"

// inFlightWait is short: a copy of a slow message comes back more than once.
const inFlightWait = 300 * time.Millisecond

// startWorker starts a worker process in a place among the workers.
func (s *suite) startWorker(place int) {
	s.t.Helper()
	s.workers[place] = child.Start(s.t, s.workerCommand(place, withoutStore))
}

func (s *suite) workerCommand(place int, v version) *exec.Cmd {
	return child.Again(envBroker+"="+s.name, envAddress+"="+s.broker.address(), envDSN+"="+s.dsn,
		envPlace+"="+strconv.Itoa(place), envVersion+"="+string(v))
}

// work consumes until standard input ends, and returns the exit code.
func work(name, address, dsn string, v version) int {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		child.UntilOrphaned()
		cancel()
	}()
	w, err := newWorker(ctx, dsn, v)
	if err != nil {
		fmt.Fprintln(os.Stderr, "worker:", err)
		return 1
	}
	defer w.pool.Close()
	for ctx.Err() == nil {
		if err := consumers[name](ctx, address, w.store, w.deliver); err != nil && ctx.Err() == nil {
			fmt.Fprintln(os.Stderr, "worker: it consumes again after", err)
			time.Sleep(100 * time.Millisecond) // as whoever restarts a service does
		}
	}
	return 0
}

type worker struct {
	pool   *pgxpool.Pool
	store  *deadletter.Store
	handle handler
}

func newWorker(ctx context.Context, dsn string, v version) (*worker, error) {
	config, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, err
	}
	config.MaxConns = 2 * workerConcurrency // a handler looks into the journal, beside its transaction
	w := &worker{}
	if w.pool, err = pgxpool.NewWithConfig(ctx, config); err != nil {
		return nil, err
	}
	guard, err := txidem.New(w.pool, &txidem.Config{Consumer: consumerName, InFlightWait: inFlightWait})
	if err != nil {
		return nil, err
	}
	w.handle = txidem.Wrap(guard, message.MessageID, w.effect)
	if v == withoutStore {
		return w, nil
	}
	w.handle = v.handler(guard)
	w.store, err = deadletter.New(w.pool, &deadletter.Config{Consumer: consumerName, PollInterval: retryPoll, Lease: retryLease})
	return w, err
}

func insertEffect(ctx context.Context, tx pgx.Tx, m message) error {
	_, err := tx.Exec(ctx, `INSERT INTO effects (message, worker) VALUES ($1, $2)`, m.ID, os.Getpid())
	return err
}

// effect writes the message's effect, in the way of its kind.
func (w *worker) effect(ctx context.Context, tx pgx.Tx, m message) error {
	if err := insertEffect(ctx, tx, m); err != nil {
		return err
	}
	switch m.Kind {
	case slow:
		_, err := tx.Exec(ctx, `SELECT pg_sleep($1)`, slowTime.Seconds())
		return err
	case failing:
		return w.fail(ctx, m)
	case refused:
		return txidem.Permanent(errors.New("refused"))
	default:
		return nil
	}
}

// fail fails unless the message has failed often enough.
func (w *worker) fail(ctx context.Context, m message) error {
	var failed int
	err := w.pool.QueryRow(ctx, `SELECT count(*) FROM calls WHERE message = $1 AND action = 'redeliver'`, m.ID).Scan(&failed)
	if err != nil || failed >= failures {
		return err
	}
	return fmt.Errorf("failed for the %d. time", failed+1)
}

// deliver keeps a journal of the calls: when each began, and when it ended with what the broker is to be told.
func (w *worker) deliver(ctx context.Context, m message) error {
	var call int
	err := w.pool.QueryRow(ctx, `INSERT INTO calls (message, copy, worker) VALUES ($1, $2, $3) RETURNING id`,
		m.ID, m.Copy, os.Getpid()).Scan(&call)
	if err != nil {
		return err
	}
	err = w.handle(ctx, m)
	_, journalErr := w.pool.Exec(context.WithoutCancel(ctx),
		`UPDATE calls SET ended = clock_timestamp(), action = $2 WHERE id = $1`, call, txidem.Settle(err, 1).Action.String())
	return errors.Join(err, journalErr)
}
