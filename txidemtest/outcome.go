package txidemtest

import (
	"context"
	"slices"

	"github.com/txidem/txidem-go/internal/claimprobe"
	"github.com/txidem/txidem-go/txidem"
)

// worksOnlyIfProcessed reports whether a handler that sent these statements, and had no effect, expects Processed from
// ClaimTx or ClaimSQL. The statements cannot show why work was skipped, so it delivers new messages whose claims return
// chosen outcomes. Processed is tried twice to rule out a handler that skips every other message.
func (b *breaker) worksOnlyIfProcessed(ctx context.Context, sent []statement) bool {
	if !slices.ContainsFunc(sent, func(s statement) bool { return s.claims() && !s.marks() }) {
		return false
	}
	for _, outcome := range []txidem.Outcome{txidem.Processed, txidem.Processed, txidem.Duplicate, txidem.Claimed} {
		if b.worksIf(ctx, outcome) != (outcome == txidem.Processed) {
			return false
		}
	}
	return true
}

// worksIf reports whether a new message is acked and has an effect when its claim returns outcome.
func (b *breaker) worksIf(ctx context.Context, outcome txidem.Outcome) bool {
	s := &shot{breaker: b, ctx: claimprobe.With(ctx, outcome), id: newID()}
	before := b.effects()
	return s.once() == nil && b.effects() != before
}
