package txidem

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/fault"
	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/internal/record"
	"github.com/txidem/txidem-go/internal/retry"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// pipelineAttempt sends a pipeline and reads its results in order: BEGIN, the claim, the handler's statements, COMMIT. After an
// error the server skips the rest. A connection that breaks at any point leaves the outcome unknown, because COMMIT was sent at
// the start.
type pipelineAttempt struct {
	*pipeline
	d         *delivery
	tx        *dbconn.Tx
	sent      *pgx.Batch
	results   pgx.BatchResults
	watchable bool // the server was asked to send the warnings of COMMIT
}

// sendAndClaim sends everything, and reads the results up to the claim's.
func (a *pipelineAttempt) sendAndClaim(ctx context.Context) error {
	b := &pgx.Batch{}
	if a.framing == implicitTx {
		a.tx.MarkEnded()
	} else {
		b.BeginTx(a.g.txOptions)
	}
	a.g.table.QueueClaim(b, &a.Message, record.Pipelined)
	upToClaim := b.Len()
	b.QueuedQueries = append(b.QueuedQueries, a.queries...)
	if a.watchable = a.framing != separateCommit && a.g.standbys.Synchronous(); a.watchable {
		b.Queue(sqlgen.SelectShowWarnings)
	}
	if a.framing == explicitTx {
		b.Queue(sqlgen.AssertMark)
		b.Queue(sqlgen.Commit)
	}
	a.sent, a.results = b, a.tx.Begin(ctx, b)
	_, err := record.ReadClaim(a.tx, a.results, upToClaim)
	return err
}

// claimFailed classifies an error that arrived before any result of the handler's statements.
func (a *pipelineAttempt) claimFailed(ctx context.Context, err error) attemptResult {
	notClaimed := pgerr.HasText(err, sqlgen.NotClaimedText)
	if notClaimed || pgerr.Conflict(err) || pgerr.WaitEnded(err) {
		a.sent.QueuedQueries = nil // the statements are valid, but Close would evict them from pgx's cache
	}
	_ = a.results.Close()
	switch rejected := a.rejectedStatement(err); {
	case notClaimed:
		return a.existingRecord(ctx)
	case rejected != "" && ctx.Err() == nil:
		err = fmt.Errorf("txidem: %s of the pipeline was not sent: %w", rejected, err)
		return failed(ctx, retry.Failure{Phase: retry.PhaseQueue, Err: err})
	case a.framing == separateCommit && a.tx.ConnClosed() && !commitSkipped(err):
		a.mayHaveRun()
		return handlerFailed(ctx, a.tx, err, handlertx.Use{Lost: err})
	case a.framing == separateCommit || commitSkipped(err):
		return a.d.claimFailedIn(ctx, a.tx, a.g.claimError(ctx, a.ID, dbconn.ExplainReadOnly(a.tx.Conn.Conn(), err)))
	default:
		return a.commitUnknown(ctx, err)
	}
}

// rejectedStatement names the handler's statement that could not be prepared or encoded, or returns "". In some exec modes pgx
// does not say which; its error then has no SQLSTATE and leaves the connection open.
func (a *pipelineAttempt) rejectedStatement(err error) string {
	var unsent pgx.ErrPreprocessingBatch
	if errors.As(err, &unsent) {
		i := slices.IndexFunc(a.queries, func(q *pgx.QueuedQuery) bool { return q.SQL == unsent.SQL() })
		if i >= 0 && pgerr.Unsendable(err) {
			return fmt.Sprintf("statement %d", i+1)
		}
	} else if !a.tx.ConnClosed() && pgerr.State(err) == "" {
		return "a statement"
	}
	return ""
}

// commitSkipped reports whether an error before the result of COMMIT proves that COMMIT did not run.
func commitSkipped(err error) bool {
	return pgerr.OfServer(err) || pgerr.Unsent(err) || pgconn.SafeToRetry(err)
}

// mayHaveRun notes that the server may have reached the handler's statements.
func (a *pipelineAttempt) mayHaveRun() { a.reusable, a.d.doubtful = false, a.d.doubtful || a.doubtful }

func (a *pipelineAttempt) commitUnknown(ctx context.Context, err error) attemptResult {
	a.mayHaveRun()
	return a.afterCommit(ctx, &fault.CommitUnknownError{Cause: err})
}

func (a *pipelineAttempt) afterCommit(ctx context.Context, err error) attemptResult {
	return a.d.afterCommit(ctx, err, handlertx.Use{}, a.tx.Server)
}

// existingRecord returns the verdict after a claim that inserted nothing.
func (a *pipelineAttempt) existingRecord(ctx context.Context) attemptResult {
	var outcome Outcome
	found, err := a.g.table.RollbackAndLookup(ctx, a.tx, &a.Message)
	if err == nil {
		outcome, err = a.verdict(found, a.d.history())
	}
	if err != nil {
		return a.d.claimFailed(ctx, err, a.tx.ConnClosed())
	}
	return attemptResult{outcome: outcome}
}

// finish continues after a successful claim.
func (a *pipelineAttempt) finish(ctx context.Context) (res attemptResult) {
	a.g.standbys.Note(a.tx.Server)
	a.Claimed = true
	a.mayHaveRun()
	if a.framing == separateCommit {
		return a.runCallbacksAndCommit(ctx)
	}
	_ = a.d.mon.traceErr(ctx, StepCommit, func(context.Context) error {
		res = a.readResults(ctx)
		return res.err
	})
	return res
}

// readResults reads the results of the handler's statements and of COMMIT.
func (a *pipelineAttempt) readResults(ctx context.Context) attemptResult {
	for i := range a.queries {
		_, err := a.results.Exec()
		if err == nil {
			continue
		}
		_ = a.results.Close()
		// The simple protocol commits an implicit transaction before it sends the result of the last statement.
		mayBeCommit := a.framing == implicitTx && i == len(a.queries)-1
		if !commitSkipped(err) || mayBeCommit && !pgerr.ProvesRollback(err) {
			return a.commitUnknown(ctx, err)
		}
		return handlerFailed(ctx, a.tx, fmt.Errorf("txidem: statement %d of the pipeline: %w", i+1, err), handlertx.Use{})
	}
	return a.afterCommit(ctx, a.tx.CommitResult(ctx, a.readCommit()))
}

func (a *pipelineAttempt) readCommit() error {
	if a.watchable {
		defer a.tx.Watch()()
	}
	return a.results.Close()
}

func (a *pipelineAttempt) runCallbacksAndCommit(ctx context.Context) attemptResult {
	err := a.d.mon.traceErr(ctx, StepHandler, func(context.Context) error { return a.results.Close() })
	if err := cmp.Or(err, a.checkQueuedLate()); err != nil {
		var use handlertx.Use
		if a.tx.ConnClosed() {
			use.Lost = err
		}
		return handlerFailed(ctx, a.tx, err, use)
	}
	a.tx.Doubtful, a.d.doubtful = true, true // callbacks can reach the connection
	return a.afterCommit(ctx, a.d.mon.traceErr(ctx, StepCommit, a.tx.Commit))
}
