package retention

import (
	"context"
	"log"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/txidem"
)

// stopOnLog collects log lines and ends a context at the first.
type stopOnLog struct {
	lines []string
	stop  context.CancelFunc
}

func (s *stopOnLog) Write(line []byte) (int, error) {
	s.lines = append(s.lines, string(line))
	s.stop()
	return len(line), nil
}

func TestSweeperLogsErrorsByDefault(t *testing.T) { //nolint:paralleltest // redirects the default logger
	w := fixture.New(t, keepAnHour, func(c *txidem.Config) { c.Table = "missing" })
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	logged := &stopOnLog{stop: cancel}
	defer log.SetOutput(log.Writer())
	log.SetOutput(logged)
	for range 2 { // the second run fails because of its context, which is not logged
		require.Error(t, w.Guard.RunSweeper(ctx, time.Hour, txidem.SweepOptions{}))
		require.Len(t, logged.lines, 1)
	}
	require.Regexp(t, `ERROR txidem: sweep failed consumer=ledger .*does not exist`, logged.lines[0])
}
