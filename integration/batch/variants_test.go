package batch

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/fixture"
)

func TestVariants(t *testing.T) {
	fixture.RunVariants(t, fixture.Suite{
		EveryLayout: fixture.Tests{
			"Pipeline":                 TestPipeline,
			"PipelineForms":            TestPipelineForms,
			"PipelineFails":            TestPipelineFails,
			"Batch":                    TestBatch,
			"BatchWithFailingMessages": TestBatchWithFailingMessages,
			"BatchWithACopyInFlight":   TestBatchWithACopyInFlight,
		},
	})
}
