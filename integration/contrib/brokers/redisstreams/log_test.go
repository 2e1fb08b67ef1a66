package test

import (
	"bytes"
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/txidem/txidem-go/integration/harness/await"
)

// logCounter counts the log entries that contain a text.
type logCounter struct {
	text  string
	count atomic.Int32
}

func (c *logCounter) Write(entry []byte) (int, error) {
	if bytes.Contains(entry, []byte(c.text)) {
		c.count.Add(1)
	}
	return len(entry), nil
}

func (c *logCounter) logger() *slog.Logger { return slog.New(slog.NewTextHandler(c, nil)) }

func (c *logCounter) await(t *testing.T, entries int32) {
	t.Helper()
	await.Until(t, "log entries with: "+c.text, func() bool { return c.count.Load() >= entries })
}
