// Package poolwatch reports handlers that deadlock their connection pool. A handler holds one connection for its transaction;
// if it asks the pool for a second one, enough concurrent handlers wait for each other forever, without any error.
package poolwatch

import (
	"context"
	"database/sql"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	interval = 2 * time.Second  // without any handler returning, before the pool is examined
	quiet    = 10 * time.Minute // between two warnings
)

// Pool is a connection pool.
type Pool interface {
	// Exhausted reports whether every connection is in use.
	Exhausted() bool
}

// Pgx is a Pool of pgx.
type Pgx struct {
	Pool interface{ Stat() *pgxpool.Stat } // nil if there are no statistics, which counts as exhausted
}

// Exhausted implements Pool.
func (p Pgx) Exhausted() bool {
	if p.Pool == nil {
		return true
	}
	stat := p.Pool.Stat()
	return stat.AcquiredConns() >= stat.MaxConns()
}

// SQL is a Pool of database/sql.
type SQL struct{ DB *sql.DB }

// Exhausted implements Pool. Without a limit of its own, a *sql.DB can still have that of a pgxpool below it.
func (p SQL) Exhausted() bool {
	stats := p.DB.Stats()
	return stats.InUse >= stats.MaxOpenConnections
}

// Watch watches the handlers of one consumer, with a timer that runs only while they do. It is safe for concurrent use.
type Watch struct {
	Consumer string

	mu       sync.Mutex
	running  int
	returned bool // a handler has, since the timer was set
	timerSet bool
	warned   time.Time
}

// Run calls a handler that holds a connection of pool. Call it directly around the handler: waitingCaller searches for it in
// stack traces, which have only 32 frames.
func (w *Watch) Run(ctx context.Context, pool Pool, handler func(context.Context) error) error {
	w.enter(pool)
	defer w.leave()
	return handler(ctx)
}

func (w *Watch) enter(pool Pool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running++
	if !w.timerSet {
		w.setTimer(pool)
	}
}

func (w *Watch) leave() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running--
	w.returned = true
}

// setTimer is called with the lock held.
func (w *Watch) setTimer(pool Pool) {
	w.timerSet, w.returned = true, false
	time.AfterFunc(interval, func() {
		if w.stalled(pool) && pool.Exhausted() {
			w.warn()
		}
	})
}

// stalled reports whether handlers made no progress and a warning is allowed. It sets the next timer.
func (w *Watch) stalled(pool Pool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.running == 0 {
		w.timerSet = false
		return false
	}
	defer w.setTimer(pool)
	return !w.returned && time.Since(w.warned) > quiet
}

func (w *Watch) warn() {
	caller := waitingCaller()
	if caller == "" {
		return // the handlers are merely slow
	}
	w.mu.Lock()
	w.warned = time.Now()
	w.mu.Unlock()
	slog.Warn("txidem: the connection pool is exhausted and no handler is finishing: most likely a handler uses the pool "+
		"instead of its transaction, which can deadlock and is not exactly-once: pass tx to the waiting code (docs/adoption.md)",
		"consumer", w.Consumer, "waiting", caller)
}
