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
	errs := d.c.TryBatch(ctx, []*Delivery{d}, func(ctx context.Context) []error {
		if d.final != nil {
			return []error{d.final}
		}
		return []error{handle(ctx)}
	})
	return d.Judge(ctx, errs[0])
}

// TryBatch calls handle, which returns one error per delivery. Its context ends after Timeout, not with ctx. A panic or
// runtime.Goexit becomes the error of every delivery. The caller acquires the slot.
func (c *Consumer) TryBatch(ctx context.Context, batch []*Delivery, handle func(context.Context) []error) []error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.Timeout)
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
				done <- fmt.Errorf("%s: the handler has ended its goroutine", c.Package)
			default:
				done <- fmt.Errorf("%s: the handler panicked: %v\n%s", c.Package, value, debug.Stack())
			}
		}()
		f()
		returned = true
	}()
	return <-done
}
