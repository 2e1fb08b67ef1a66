package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/txidem/txidem-go/examples/payments/internal/broker"
	"github.com/txidem/txidem-go/examples/payments/internal/mailbox"
	"github.com/txidem/txidem-go/examples/payments/internal/worker"
)

// demo is what the runs share.
type demo struct {
	config   Config
	plan     Plan
	bodies   [][]byte
	broker   broker.Broker
	mailbox  *mailbox.Mailbox
	database *database
}

// Run works the queue with each of the handlers and then recovers from a buggy release. When it returns, also after ctx has
// ended, no process is left and everything it made is removed.
func Run(ctx context.Context, cfg Config) (_ Report, err error) {
	d := &demo{config: cfg, plan: NewPlan(cfg.Seed, cfg.Messages, cfg.Kills)}
	if d.bodies, err = d.plan.Bodies(time.Now()); err != nil {
		return Report{}, err
	}
	if d.database, err = openDatabase(ctx, cfg.DSN); err != nil {
		return Report{}, err
	}
	defer func() { err = errors.Join(err, d.database.stop()) }()
	if d.broker, err = cfg.Broker.Start(ctx); err != nil {
		return Report{}, err
	}
	defer func() { err = errors.Join(err, d.broker.Stop()) }()
	if d.mailbox, err = mailbox.Start(); err != nil {
		return Report{}, err
	}
	defer func() { err = errors.Join(err, d.mailbox.Stop()) }()
	if err := d.announce(); err != nil {
		return Report{}, err
	}
	return d.runAll(ctx)
}

func (d *demo) runAll(ctx context.Context) (report Report, err error) {
	for _, mode := range worker.Modes() {
		r, err := d.run(ctx, mode)
		if err != nil {
			return Report{}, fmt.Errorf("%s: %w", mode.Title(), err)
		}
		report.Results = append(report.Results, r)
	}
	if report.Recovery, err = d.recoverFromBug(ctx); err != nil {
		return Report{}, fmt.Errorf("dead letters: %w", err)
	}
	return report, nil
}

// announce says what is used, and how to use it again.
func (d *demo) announce() error {
	copies := len(d.plan.Order) - len(d.plan.Commands)
	_, err := fmt.Fprintf(d.config.Out, `server: %s
broker: %s
seed:   %d (-seed %[3]d repeats the messages, duplicates and kills)
work:   %[4]d messages, %d of them published twice; %d workers, %d kills in each of three runs
`, d.database.line, d.config.Broker.Title(), d.config.Seed, d.config.Messages, copies, d.config.Workers, d.config.Kills)
	return err
}

// run works the queue with one handler, on tables of its own.
func (d *demo) run(ctx context.Context, mode worker.Mode) (_ Result, err error) {
	tables, err := createSchema(ctx, d.database.dsn, mode)
	if err != nil {
		return Result{}, err
	}
	defer func() { err = errors.Join(err, tables.drop(ctx)) }()
	if err := d.broker.Fill(ctx, string(mode), d.bodies); err != nil {
		return Result{}, fmt.Errorf("publish the messages: %w", err)
	}
	s, err := d.drain(ctx, mode, tables.name)
	if err != nil {
		return Result{}, err
	}
	return d.result(ctx, s, tables)
}

// drain has workers process the queue.
func (d *demo) drain(ctx context.Context, mode worker.Mode, schema string) (*shift, error) {
	s := newShift(d.unacked(mode), d.workerConfig(mode, schema), d.plan.Kills)
	bar := newProgress(d.config.Progress, mode.Title(), len(d.bodies))
	defer bar.end()
	return s, s.work(ctx, d.config.Workers, func(left int) { bar.set(len(d.bodies) - left) })
}

// unacked is the backlog of a mode's queue.
func (d *demo) unacked(mode worker.Mode) backlog {
	return func(ctx context.Context) (int, error) { return d.broker.Left(ctx, string(mode)) }
}

// workerConfig is for a worker on the mode's queue.
func (d *demo) workerConfig(mode worker.Mode, schema string) worker.Config {
	return worker.Config{
		Mode:       mode,
		Queue:      broker.Queue{Kind: d.config.Broker, Address: d.broker.Address(), Name: string(mode)},
		DSN:        d.database.dsn,
		Schema:     schema,
		MailServer: d.mailbox.Addr(),
		Seed:       d.config.Seed,
	}
}

// result looks at the tables once all workers are gone.
func (d *demo) result(ctx context.Context, s *shift, tables *schema) (Result, error) {
	a, err := tables.audit(ctx, d.plan)
	if err != nil {
		return Result{}, err
	}
	var again Replay
	if s.config.Mode == worker.Transactional {
		if again, err = d.replay(ctx, tables); err != nil {
			return Result{}, fmt.Errorf("replay after the retention: %w", err)
		}
	}
	return Result{
		Replay:      again,
		Receipts:    d.receipts(s.mailing),
		Mode:        s.config.Mode,
		Messages:    len(d.plan.Commands),
		Deliveries:  s.deliveries,
		Kills:       s.killed,
		AfterCommit: s.afterCommit,
		Charges:     a.charges,
		Twice:       a.twice,
		Lost:        a.lost,
		Unbalanced:  a.unbalanced,
		Overcharged: a.overcents,
	}, nil
}

// receipts looks into the mailbox, and empties it for the next run. killed has the messages whose worker was killed when it
// had begun to mail.
func (d *demo) receipts(killed map[string]bool) (r Receipts) {
	mails := d.mailbox.Empty()
	r.Mailed, r.Twice, r.Lost = count(d.plan.Commands, mails)
	for id := range killed {
		if mails[id] > 1 {
			r.Killed++
		}
	}
	return r
}
