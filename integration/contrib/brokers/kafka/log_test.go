package test

import (
	"regexp"
	"sync"

	"github.com/txidem/txidem-go/integration/harness/await"
)

// logBuffer is safe for concurrent use.
type logBuffer struct {
	mu   sync.Mutex
	text []byte
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.text = append(b.text, p...)
	return len(p), nil
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return string(b.text)
}

func (q *topic) awaitLog(pattern string) {
	q.t.Helper()
	entry := regexp.MustCompile(pattern)
	await.Until(q.t, "a log entry that matches "+pattern, func() bool { return entry.MatchString(q.log.String()) })
}
