package river

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivertype"

	rivertx "github.com/txidem/txidem-go/contrib/river"
	"github.com/txidem/txidem-go/txidem"
)

// envDSN makes this test binary a victim: a worker over that database.
const envDSN = "RIVERTX_TEST_DSN"

// jobTimeout is the deadline of a job in the run with kills, and how long after it began it is rescued.
const jobTimeout = time.Second

// slowEvery makes each so many'th charge take longer than jobTimeout at its first attempt.
const slowEvery = 50

// Receipt is the message that goes out for a charge.
type Receipt struct {
	Charge string `json:"charge"`
}

func (Receipt) Kind() string { return "receipt" }

func (r Receipt) MessageID() string { return r.Charge }

// printer is the worker of receipts.
type printer struct{ river.WorkerDefaults[Receipt] }

func (printer) Work(ctx context.Context, tx pgx.Tx, job *river.Job[Receipt]) error {
	_, err := tx.Exec(ctx, `INSERT INTO receipts (charge) VALUES ($1)`, job.Args.Charge)
	return err
}

// busyLedger is a ledger that takes its time, and writes down each call. It has receipts printed.
type busyLedger struct {
	ledger
	pool *pgxpool.Pool
}

func (l *busyLedger) Work(ctx context.Context, tx pgx.Tx, job *river.Job[Charge]) error {
	if err := l.ledger.Work(ctx, tx, job); err != nil {
		return err
	}
	receipt := Receipt{Charge: job.Args.ID}
	if _, err := river.ClientFromContext[pgx.Tx](ctx).InsertTx(ctx, tx, receipt, nil); err != nil {
		return err
	}
	pause := time.Duration(job.Args.Cents%20) * time.Millisecond
	if job.Args.Cents%slowEvery == 0 && job.Attempt == 1 {
		pause = 2 * jobTimeout
	}
	time.Sleep(pause) // the work, which looks at no context
	return nil
}

func (l *busyLedger) Middleware(*rivertype.JobRow) []rivertype.WorkerMiddleware {
	return []rivertype.WorkerMiddleware{river.WorkerMiddlewareFunc(l.record)}
}

func (l *busyLedger) record(ctx context.Context, job *rivertype.JobRow, work func(context.Context) error) error {
	if _, err := l.pool.Exec(ctx, `INSERT INTO calls (job) VALUES ($1)`, job.ID); err != nil {
		return err
	}
	return work(ctx)
}

// busyClient makes a client that works the jobs of one queue, and looks for them that often.
func busyClient(pool *pgxpool.Pool, queue string, every time.Duration) (*river.Client[pgx.Tx], error) {
	charges, err := txidem.New(pool, &txidem.Config{Consumer: "ledger", InFlightWait: 100 * time.Millisecond})
	if err != nil {
		return nil, err
	}
	receipts, err := txidem.New(pool, &txidem.Config{Consumer: "printer"})
	if err != nil {
		return nil, err
	}
	workers := river.NewWorkers()
	river.AddWorker(workers, rivertx.Wrap(charges, Charge.MessageID, &busyLedger{pool: pool}))
	river.AddWorker(workers, rivertx.Wrap(receipts, Receipt.MessageID, printer{}))
	return river.NewClient(riverpgxv5.New(pool), &river.Config{
		Queues:               map[string]river.QueueConfig{queue: {MaxWorkers: 10}},
		Workers:              workers,
		FetchCooldown:        every,
		JobTimeout:           jobTimeout,
		RescueStuckJobsAfter: jobTimeout,
		TestOnly:             true, // maintenance begins at once
	})
}

// work is the life of a victim.
func work(dsn string) error {
	ctx := context.Background()
	config, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return err
	}
	config.MaxConns = 16
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	client, err := busyClient(pool, river.QueueDefault, river.FetchCooldownDefault)
	if err != nil {
		return err
	}
	return client.Start(ctx)
}
