package outcome

import "github.com/txidem/txidem-go/txidem"

func reassignedToProcess() bool {
	outcome, _ := guard.ClaimTx(ctx, tx, "m")
	if outcome == txidem.Duplicate {
		return false
	}
	outcome, _ = guard.Process(ctx, "m", nil)
	return outcome == txidem.Processed
}

func reassignedInClosure() bool {
	outcome, _ := guard.ClaimTx(ctx, tx, "m")
	func() { outcome, _ = guard.Process(ctx, "m", nil) }()
	return outcome == txidem.Processed
}

func reassignedByPointer(finish func(*txidem.Outcome)) bool {
	outcome, _ := guard.ClaimTx(ctx, tx, "m")
	finish(&outcome)
	return outcome == txidem.Processed
}

func reassignedOnOnePath(results map[string]txidem.Outcome) bool {
	outcome, err := guard.ClaimTx(ctx, tx, "m")
	if err != nil {
		outcome = results["m"]
	}
	return outcome == txidem.Processed
}

func alsoClaimed() bool {
	outcome, _ := guard.ClaimTx(ctx, tx, "m")
	return outcome == txidem.Processed || outcome == txidem.Claimed
}

func alsoClaimedInSwitch() {
	switch outcome, _ := claim(1); outcome {
	case txidem.Processed, txidem.Claimed:
		work()
	}
}

type translating struct{}

func (translating) ClaimTx() txidem.Outcome {
	if outcome, _ := guard.ClaimTx(ctx, tx, "m"); outcome != txidem.Claimed {
		return outcome
	}
	return txidem.Processed
}

func translated(t interface{ ClaimTx() txidem.Outcome }) bool {
	return t.ClaimTx() == txidem.Processed || translating{}.ClaimTx() == txidem.Processed
}

func isCommitted(outcome txidem.Outcome) bool { return outcome == txidem.Processed }

func sharedHelper() bool {
	claimed, _ := guard.ClaimTx(ctx, tx, "m")
	processed, _ := guard.Process(ctx, "m", nil)
	return isCommitted(claimed) || isCommitted(processed)
}

func exportedField(own, ofBatch *txidem.Result) bool {
	own.Outcome, _ = guard.ClaimTx(ctx, tx, "m")
	return ofBatch.Outcome == txidem.Processed
}

func literalOfTypeParameter[T ~struct{ outcome txidem.Outcome }]() T {
	return T{outcome: txidem.Processed}
}

func ignored() bool {
	outcome, _ := guard.ClaimTx(ctx, tx, "m")
	return outcome != txidem.Processed //txidem:ignore asserts that it is never returned
}
