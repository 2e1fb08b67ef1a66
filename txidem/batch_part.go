package txidem

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/internal/sqlgen"
)

// noWait is the lock_timeout of a claim that does not wait: 0 would mean for ever.
var noWait any = sqlgen.Timeout(time.Millisecond)

// batchPart is the mode of messages of a batch that are claimed and processed together.
type batchPart struct {
	*batch
	at    []int    // the places of its messages in the batch
	fresh []int    // those that the handler has in this attempt
	ids   []string // theirs, in ascending order, once they are claimed

	// each has the handler called for every message by itself, in a savepoint. failed are those whose savepoint was rolled
	// back in this attempt.
	each   bool
	failed map[int]error
}

func (p *batchPart) open(ctx context.Context, t *transaction, before history) (bool, Outcome, error) {
	wait := p.wait
	if before.commitSent {
		p.giveUpUnguarded()
		wait = p.g.wait // for the transaction in question
	}
	p.fresh, p.ids = p.unsettled(p.at), nil
	messages := p.sorted(p.fresh)
	switch {
	case len(p.fresh) == 0:
		return false, 0, nil
	case len(messages) == 0:
		err := p.g.beginUnguarded(ctx, t)
		return err == nil, 0, err
	}
	claimed, err := p.g.beginMany(ctx, t, messages, wait)
	if err == nil && len(claimed) < len(messages) {
		err = p.settleRecorded(ctx, t, claimed, before)
	}
	p.ids = claimed
	if err != nil || len(p.fresh) == 0 {
		t.rollback(ctx)
		return false, 0, err
	}
	return true, 0, nil
}

// giveUpUnguarded settles the messages that cannot be asked for, when the outcome of their COMMIT is unknown.
func (p *batchPart) giveUpUnguarded() {
	for _, at := range p.fresh {
		if p.results[at].ID == "" {
			p.settle(at, 0, fmt.Errorf("%w: a message without an id leaves nothing to ask for", ErrCommitUnknown))
		}
	}
}

// settleRecorded settles the messages that were not claimed by what is recorded of them. fresh is what remains. With
// errClaimAgain some of them are to be claimed in another way, and all others again with them.
func (p *batchPart) settleRecorded(ctx context.Context, t *transaction, claimed []string, before history) error {
	var fresh, taken []int
	for _, at := range p.fresh {
		if _, mine := slices.BinarySearch(claimed, p.results[at].ID); mine || p.results[at].ID == "" {
			fresh = append(fresh, at)
		} else {
			taken = append(taken, at)
		}
	}
	found, err := p.g.lookMany(ctx, t, p.sorted(taken), len(fresh) == 0)
	if err != nil {
		return err
	}
	for _, at := range taken {
		m := &p.messages[at]
		outcome, verdict := p.g.verdict(found[m.id], m, p.history(at, before))
		if errors.Is(verdict, errClaimAgain) {
			err = verdict
			continue
		}
		p.settle(at, outcome, verdict)
	}
	p.fresh = fresh
	return err
}

// history says what the attempts so far can have left behind of a message.
func (p *batchPart) history(at int, before history) history {
	before.doubtful = before.doubtful || p.doubtful[at]
	return before
}

func (p *batchPart) guarded() bool {
	return slices.ContainsFunc(p.fresh, func(at int) bool { return p.results[at].ID != "" })
}

func (p *batchPart) attempt(ctx context.Context, r *run) attemptResult { return r.transact(ctx, p) }

func (p *batchPart) claimed() (string, []string) { return "", p.ids }

func (p *batchPart) committed(server serverID) {
	for _, at := range p.fresh {
		p.messages[at].server = server
	}
}

func (p *batchPart) handle(ctx context.Context, tx *handlertx.Tx) error {
	for _, at := range p.fresh {
		p.messages[at].ours = true
	}
	defer p.doubt(tx)
	if p.each {
		return p.runEach(ctx, tx)
	}
	return p.call(ctx, tx, p.fresh)
}

// doubt notes that the handler may have committed by itself, and with it the records of all messages.
func (p *batchPart) doubt(tx *handlertx.Tx) {
	if tx.Use().Doubtful {
		for _, at := range p.fresh {
			p.doubtful[at] = true
		}
	}
}

// runEach runs the messages one by one, each in a savepoint, and takes back the claims of those that fail.
func (p *batchPart) runEach(ctx context.Context, tx *handlertx.Tx) error {
	p.failed = map[int]error{}
	var unclaim []*message
	for _, at := range p.fresh {
		failure, err := p.inSavepoint(ctx, tx, at)
		if err != nil {
			return err
		}
		if failure != nil {
			p.failed[at] = failure
			if m := &p.messages[at]; m.id != "" {
				unclaim = append(unclaim, m)
			}
		}
	}
	if len(unclaim) == 0 {
		return nil
	}
	return tx.AsClaimRole(ctx, func() error { return p.takeBack(ctx, tx, unclaim) })
}

// takeBack removes the claims of messages that failed.
func (p *batchPart) takeBack(ctx context.Context, tx *handlertx.Tx, failed []*message) error {
	for _, s := range grouped(failed, p.g.removal) {
		tag, err := tx.Exec(ctx, s.sql, s.args(p.g.consumer)...)
		if err == nil && tag.RowsAffected() != int64(len(s.ids)) {
			err = fmt.Errorf("txidem: %d claims of failed messages were to be taken back, and %d were there",
				len(s.ids), tag.RowsAffected())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// call calls the handler with some of the messages.
func (p *batchPart) call(ctx context.Context, tx pgx.Tx, fresh []int) error {
	for _, at := range fresh {
		p.attempts[at]++
	}
	return p.fn(ctx, tx, slices.Clone(fresh)) // which is the handler's to change
}

// inSavepoint runs one message. failure is the message's own; with err the transaction is not to go on.
func (p *batchPart) inSavepoint(ctx context.Context, tx *handlertx.Tx, at int) (failure, err error) {
	part := new(handlertx.Part)
	handed, err := part.Begin(ctx, tx)
	if err != nil {
		return nil, err
	}
	defer part.Revoke() // for a panic
	failure = p.call(ctx, handed, []int{at})
	use := part.Revoke()
	if failure == nil {
		failure = hidden(tx, use)
	}
	switch {
	case failure == nil:
		return nil, part.Commit(ctx)
	case !p.isolated(failure, use), ctx.Err() != nil, tx.PgConn().IsClosed():
		return nil, failure
	default:
		return failure, part.Rollback(ctx)
	}
}

// hidden returns the failure of a handler that has returned nil.
func hidden(tx *handlertx.Tx, use handlertx.Use) error {
	if use.Misuse == nil && tx.PgConn().TxStatus() == handlertx.StatusAborted {
		return fmt.Errorf("%w: %w", errHiddenFailure, use.Failed)
	}
	return cmp.Or(use.Misuse, use.Rollback)
}

// isolated reports whether a failure is the message's own, so that rolling back its savepoint is all there is to do.
func (p *batchPart) isolated(err error, use handlertx.Use) bool {
	d, _ := decide(failure{phase: phaseHandler, err: err, use: use})
	return d == finalHandler && use.Misuse == nil && use.Lost == nil
}

// end settles what a successful delivery has processed.
func (p *batchPart) end() {
	for _, at := range p.unsettled(p.at) {
		switch {
		case p.failed[at] != nil:
			p.settle(at, 0, p.failed[at])
		case p.results[at].ID == "":
			p.settle(at, Unguarded, nil)
		default:
			p.settle(at, Processed, nil)
		}
	}
}
