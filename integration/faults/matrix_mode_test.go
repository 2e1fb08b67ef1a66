package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/txidem"
)

// mode is a way to use the library. deliver makes one delivery of a message and returns nil to ack it.
type mode struct {
	name        string
	promise     string
	handlers    []script
	cold        []script    // those that run on a new connection as well
	misbehaving bool        // also with the handlers that need the guard at the end of the transaction
	repeats     bool        // a message that was processed runs again, whenever it is delivered
	found       []start     // the records that its deliveries find; none where another mode claims in the same way
	letter      letterStage // where a dead-letter mode starts; zero in the others
	deliver     func(ctx context.Context, l *line, s *story) error
}

var (
	everyRecord = []start{expired, leased}
	endedLease  = []start{leased}
)

var modes = []mode{
	{
		name: "Process", promise: transactional, handlers: scripts, cold: scripts, misbehaving: true, found: everyRecord,
		deliver: process,
	},
	{name: "Wrap", promise: transactional, handlers: scripts, found: everyRecord, deliver: wrap},
	{name: "Pipeline", promise: transactional, handlers: queues, cold: forms, found: everyRecord, deliver: pipeline},
	{name: "GroupedWrap", promise: transactional, handlers: groupScripts, found: []start{expired}, deliver: wrapGroup},
	{name: "GroupedPipeline", promise: transactional, handlers: pipelinedGroupScripts, deliver: pipelineGroup},
	{name: "WrapBatch", promise: transactional, handlers: batches, found: everyRecord, deliver: wrapBatch},
	{name: "ClaimTx", promise: transactional, handlers: scripts, found: everyRecord, deliver: claimTx},
	{name: "RunSQL", promise: transactional, handlers: scripts[:1], found: endedLease, deliver: runSQL},
	{name: "ProcessResult", promise: transactional, handlers: scripts[:1], found: endedLease, deliver: processResult},
	{name: "Replay", promise: transactional, handlers: scripts[:1], repeats: true, found: endedLease, deliver: replay},
	{name: "WrapLease", promise: underLease, handlers: errands, deliver: wrapLease},
	{name: "Lease", promise: underLease, handlers: errands, found: endedLease, deliver: lease},
	{name: "WrapSeen", promise: seenSet, handlers: scripts, found: everyRecord, deliver: wrapSeen},
	{name: "StorePut", promise: deadLettered, handlers: plainLetters, cold: plainLetters[:1], letter: unstored, deliver: putLetter},
	{name: "StoreRetry", promise: deadLettered, handlers: plainLetters[:1], cold: plainLetters[:1], letter: stored, deliver: markLetter},
	{name: "StoreRun", promise: deadLettered, handlers: retriedLetters, cold: retriedLetters[:1], letter: marked, deliver: runLetter},
}

func (m mode) String() string { return m.name }

// starts are what the deliveries of the mode find.
func (m mode) starts() []start {
	switch {
	case testing.Short() && m.letter == stored: // StoreRetry neither acks nor deletes
		return nil
	case testing.Short():
		return []start{warm}
	case full():
		return []start{warm, expired, leased, cold}
	case m.cold != nil:
		return slices.Concat([]start{warm, cold}, m.found)
	default:
		return slices.Concat([]start{warm}, m.found)
	}
}

// full asks for every handler of every mode on a new connection, over an expired record and over an ended lease, too.
func full() bool { return os.Getenv("TXIDEM_MATRIX") == "full" }

// scripts are the handlers that the mode runs.
func (m mode) scripts(from start) []script {
	if testing.Short() {
		return m.handlers[:1]
	}
	if m.misbehaving && from == warm {
		return slices.Concat(m.handlers, misbehaving)
	}
	switch {
	case full() || from == warm:
		return m.handlers
	case from == cold:
		return m.cold
	default:
		return m.handlers[:1]
	}
}

// runIn runs the script of the line in a transaction, and says when the delivery is inside it.
func (l *line) runIn(ctx context.Context, tx pgx.Tx, s *story) error {
	s.reach(atHandler)
	defer s.reach(atCommit)
	return l.script.run(ctx, tx, s)
}

func process(ctx context.Context, l *line, s *story) error {
	outcome, err := l.guard.Process(ctx, s.id, func(ctx context.Context, tx pgx.Tx) error { return l.runIn(ctx, tx, s) })
	return ackable(outcome, err)
}

// ackable refuses an outcome that a message with an id cannot have.
func ackable(outcome txidem.Outcome, err error) error {
	if err == nil && outcome != txidem.Processed && outcome != txidem.Duplicate && outcome != txidem.Claimed {
		return fmt.Errorf("the outcome %v without an error", outcome)
	}
	return err
}

func idOf(s *story) string { return s.id }

func wrap(ctx context.Context, l *line, s *story) error {
	return txidem.Wrap(l.guard, idOf, l.runIn)(ctx, s)
}

// rollbackLimit bounds the rollback of a caller that owns its transaction.
const rollbackLimit = time.Second

// claimTx is the loop of a caller that owns the transaction. A COMMIT whose outcome it does not know is an error like any
// other: the redelivery finds out.
func claimTx(ctx context.Context, l *line, s *story) error {
	tx, err := l.pool.Begin(ctx)
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollbackLimit)
		defer cancel()
		_ = tx.Rollback(ctx) // does nothing after COMMIT; on failure pgx closes the connection
	}()
	outcome, err := l.guard.ClaimTx(ctx, tx, s.id)
	if err := ackable(outcome, err); err != nil || outcome == txidem.Duplicate {
		return err
	}
	if err := l.runIn(ctx, tx, s); err != nil {
		return err
	}
	return tx.Commit(ctx)
}

// wrapSeen gives the script a transaction of its own: whole by itself, and not one with the record.
func wrapSeen(ctx context.Context, l *line, s *story) error {
	handler := func(ctx context.Context, s *story) error {
		s.reach(atHandler)
		defer s.reach(atCommit)
		return pgx.BeginFunc(ctx, l.pool, func(tx pgx.Tx) error { return l.script.run(ctx, tx, s) })
	}
	observe := func(_ context.Context, d txidem.DeliveryEvent) {
		if d.RememberErr != nil {
			s.forgotten.Store(true)
		}
	}
	return txidem.WrapSeen(l.guard, idOf, handler, txidem.WithObserver(observe))(ctx, s)
}

// errNeverAcked ends a message that was redelivered too often.
var errNeverAcked = errors.New("never acked")
