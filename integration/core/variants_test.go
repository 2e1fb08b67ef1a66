package core

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/fixture"
)

func TestVariants(t *testing.T) {
	fixture.RunVariants(t, fixture.Suite{
		EveryLayout: fixture.Tests{
			"FailedFirstAttempt":             TestFailedFirstAttempt,
			"FailedFirstAttemptInTheSeenSet": TestFailedFirstAttemptInTheSeenSet,
			"HiddenSQLError":                 TestHiddenSQLError,
			"ErrorInsideASavepoint":          TestErrorInsideASavepoint,
			"HandlerThatDoesNotReturn":       TestHandlerThatDoesNotReturn,
			"EmptyIDRunsUnguarded":           TestEmptyIDRunsUnguarded,
			"ConstraintThatFailsAtCommit":    TestConstraintThatFailsAtCommit,
			"ClaimThatMakesNoRecord":         TestClaimThatMakesNoRecord,
			"TwentyCopiesAtOnce":             TestTwentyCopiesAtOnce,
			"WaiterTakesOver":                TestWaiterTakesOverWhenTheFirstFails,
			"WaitersDoNotStarveOthers":       TestWaitersDoNotStarveOthers,
			"ForgetWaits":                    TestForgetWaitsForACopyInFlight,
			"ForgetGivesUp":                  TestForgetGivesUp,
			"RememberWaits":                  TestRememberWaitsForACopyInFlight,
			"ContextIsOver":                  TestContextIsOverWhenTheHandlerReturnsNil,
			"StatementIsCutOff":              TestStatementIsCutOff,
			"ContextEndsWhileTheClaimWaits":  TestContextEndsWhileTheClaimWaits,
			"HandedTxHasEveryMethod":         TestHandedTxHasEveryMethod,
			"HandlerMustNotEnd":              TestHandlerMustNotEndTheTransaction,
			"TransactionControlIsRefused":    TestTransactionControlIsRefused,
			"TransactionControlIsFound":      TestTransactionControlThatGetsThroughIsFound,
			"WorkAfterTheHiddenEnd":          TestWorkAfterTheHiddenEndIsNotCommitted,
			"SavepointsAreFine":              TestSavepointsAreFine,
			"ResultsLeftOpen":                TestResultsLeftOpen,
			"ResultsReadToTheEnd":            TestResultsReadToTheEnd,
			"ConflictsAreTriedAgain":         TestConflictsAreTriedAgain,
			"ConflictAtCommit":               TestConflictAtCommit,
			"CopyInFlightUnderStricter":      TestCopyInFlightUnderStricterLevels,
			"SilentWorker":                   TestSilentWorker,
			"CallerGoesOnAfterADuplicate":    TestCallerGoesOnAfterAJoinedDuplicate,
			"AlreadyClaimed":                 TestAlreadyClaimed,
			"JoinedClaim":                    TestJoinedClaim,
			"JoinedClaimWaits":               TestJoinedClaimWaits,
		},
		WithConsumers: fixture.Tests{"TwoConsumers": TestTwoConsumers},
		PlainLayout:   fixture.Tests{"LeaseIsInFlight": TestLeaseIsInFlight},
	})
}
