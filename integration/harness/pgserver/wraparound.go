package pgserver

import (
	"context"
	"fmt"
	"strconv"
)

// WrapAround restarts the server in the second epoch of transaction ids, with next as the next 32-bit id. Before the call,
// freeze every row that was written with that id or a later one, and run CHECKPOINT: the WAL is discarded.
func (l *Local) WrapAround(ctx context.Context, next int) error {
	l.mu.Lock()
	l.end(ctx)
	l.mu.Unlock()
	out, err := l.command("pg_resetwal", "--force", "--epoch", "1", "-x", strconv.Itoa(next), l.dataFolder()).CombinedOutput()
	if err != nil {
		return fmt.Errorf("pgserver: pg_resetwal: %w\n%s", err, out)
	}
	return l.Restart(ctx)
}
