package test

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/rabbitserver"
)

// One server is enough for all that does not disturb it: it takes seconds to start.
func TestAdapter(t *testing.T) {
	t.Parallel()
	server := rabbitserver.Start(t)
	t.Run("all", func(t *testing.T) {
		for name, test := range map[string]func(*queue){
			"HotLoop":               testHotLoop,
			"ClassicQueue":          testClassicQueue,
			"CopiesInFlight":        testCopiesInFlight,
			"WorkersEnd":            testWorkersEnd,
			"WorkersEndAgain":       testWorkersEndAgain,
			"PutOff":                testPutOff,
			"DelaysAreDeleted":      testDelaysAreDeleted,
			"Park":                  testPark,
			"GiveUp":                testGiveUp,
			"DeadLetterQueueIsAway": testDeadLetterQueueIsAway,
			"Drain":                 testDrain,
			"Timeout":               testTimeout,
			"QueueIsMadeAgain":      testQueueIsMadeAgain,
			"RecoveryLosesMessages": testRecoveryLosesMessages,
			"SettingsAreChecked":    testSettingsAreChecked,
			"HandlersDoNotAck":      testHandlersDoNotAck,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				test(newQueue(t, server))
			})
		}
	})
}
