package dbconn

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// CleanupTimeout limits work that must not end with the caller's context, such as a rollback.
const CleanupTimeout = 5 * time.Second

// CleanupContext returns a context that has the values of ctx and ends after CleanupTimeout.
func CleanupContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), CleanupTimeout)
}

// GraceContext gives a step after a commit one second to finish if ctx has already ended. Otherwise it returns ctx.
func GraceContext(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Err() == nil {
		return ctx, func() {}
	}
	return context.WithTimeout(context.WithoutCancel(ctx), time.Second)
}

// ErrNoResponse means that the client's own timeout ended an operation.
var ErrNoResponse = errors.New("no response from the server")

// WithTimeout runs fn with a timeout. It returns ErrNoResponse if fn fails because of that timeout, and ctx has not ended.
func WithTimeout(ctx context.Context, timeout time.Duration, fn func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := fn(limited)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return fmt.Errorf("%w: %w", ErrNoResponse, err)
	}
	return err
}

// WithDeadline is WithTimeout by a deadline on the socket, which spares each delivery pgx's watch of another context.
func (t *Tx) WithDeadline(ctx context.Context, timeout time.Duration, fn func() error) error {
	conn, deadline := t.Conn.Conn().PgConn(), time.Now().Add(timeout)
	_ = conn.Conn().SetDeadline(deadline) // fails on a closed socket, which fn will notice
	err := fn()
	_ = conn.Conn().SetDeadline(time.Time{})
	if err != nil && conn.IsClosed() && !time.Now().Before(deadline) && ctx.Err() == nil {
		return fmt.Errorf("%w: %w", ErrNoResponse, err)
	}
	return err
}
