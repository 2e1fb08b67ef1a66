package consume

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/txidem/txidem-go/internal/progress"
)

// Try calls handle as TryBatch does, and judges the result.
func (d *Delivery) Try(ctx context.Context, handle func(context.Context) error) Verdict {
	running, cancel := d.c.attemptContext(ctx)
	defer cancel()
	return d.Judge(ctx, d.callContained(running, handle))
}

func (d *Delivery) callContained(ctx context.Context, handle func(context.Context) error) error {
	return d.Call(ctx, func(ctx context.Context) error {
		var err error
		if panicked := d.c.contain(func() { err = handle(ctx) }); panicked != nil {
			return panicked
		}
		return err
	})
}

func (c *Consumer) attemptContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), c.Timeout)
}

// TryBatch calls handle, which returns one error per delivery. Its context ends after Timeout, not with ctx. A panic or
// runtime.Goexit becomes the error of every delivery. The caller acquires the slot.
func (c *Consumer) TryBatch(ctx context.Context, batch []*Delivery, handle func(context.Context) []error) []error {
	ctx, cancel := c.attemptContext(ctx)
	defer cancel()
	for _, d := range batch {
		c.breaker.begin(&d.history)
	}
	var report progress.Report
	var errs []error
	err := c.contain(func() { errs = handle(progress.Watch(ctx, &report)) })
	if err == nil && len(errs) != len(batch) {
		err = fmt.Errorf("%s: the handler returned %d results for %d messages", c.Package, len(errs), len(batch))
	}
	if err != nil {
		errs = slices.Repeat([]error{err}, len(batch))
	}
	for i, d := range batch {
		if d.final != nil {
			errs[i] = d.final
		}
		c.breaker.observe(&d.history, &report, errs[i] == nil)
	}
	return errs
}

// Call makes an attempt in the caller's goroutine, for a framework that has its own timeouts and panic recovery. Pass the
// result to Judge.
func (d *Delivery) Call(ctx context.Context, handle func(context.Context) error) error {
	d.c.breaker.begin(&d.history)
	if d.final != nil {
		return d.final
	}
	var report progress.Report
	err := handle(progress.Watch(ctx, &report))
	d.c.breaker.observe(&d.history, &report, err == nil)
	if id := report.FailedID.Load(); id != nil {
		d.MessageID = *id
	}
	return err
}

// contain calls f in its own goroutine, and returns an error if f does not return.
func (c *Consumer) contain(f func()) error {
	done := make(chan error, 1)
	go func() {
		returned := false
		defer func() {
			switch value := recover(); {
			case returned:
				done <- nil
			case value == nil:
				done <- fmt.Errorf("%s: the handler called runtime.Goexit", c.Package)
			default:
				done <- fmt.Errorf("%s: the handler panicked: %v\n%s", c.Package, value, debug.Stack())
			}
		}()
		f()
		returned = true
	}()
	return <-done
}
