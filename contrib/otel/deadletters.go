package txidemotel

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/metric"

	"github.com/txidem/txidem-go/txidem/deadletter"
)

// storeMetrics are the instruments for the content of a deadletter.Store.
type storeMetrics struct {
	meter  metric.Meter
	stored metric.Int64ObservableGauge
	age    metric.Float64ObservableGauge
	failed metric.Int64ObservableUpDownCounter // adds up the stores of a process
}

func newStoreMetrics(m metric.Meter) (*storeMetrics, error) {
	s := &storeMetrics{meter: m}
	var errs [3]error
	s.stored, errs[0] = m.Int64ObservableGauge("txidem.dead_letters.stored", metric.WithUnit("{message}"),
		metric.WithDescription("Dead letters in PostgreSQL. Every replica reports the same letters."))
	s.age, errs[1] = m.Float64ObservableGauge("txidem.dead_letters.oldest_age", metric.WithUnit("s"),
		metric.WithDescription("Time since the oldest dead letter was stored, or 0 if there is none."))
	s.failed, errs[2] = m.Int64ObservableUpDownCounter("txidem.dead_letters.count_failed", metric.WithUnit("{store}"),
		metric.WithDescription("Dead-letter stores whose latest count failed."))
	return s, errors.Join(errs[:]...)
}

// WatchDeadLetters reports the number of letters in store and the age of the oldest, per consumer and source, until ctx ends. It
// then returns nil. It returns an error at once if an argument is invalid or the MeterProvider rejects the callback.
//
// It counts the letters at the start, and then pauses for interval between counts; a minute suits most stores. A count reads all
// of the store's rows on one connection, and times out after interval. A scrape reads the latest result and never waits for the
// database. After a failed count, the error goes to otel.Handle and the gauges are absent until a count succeeds.
//
// Every process that watches a store reports the same letters, so aggregate with max, not sum.
func (t *Telemetry) WatchDeadLetters(ctx context.Context, store *deadletter.Store, interval time.Duration) error {
	switch {
	case store == nil:
		return errors.New("txidemotel: WatchDeadLetters needs a store, got nil: create one with deadletter.New")
	case interval <= 0:
		return fmt.Errorf("txidemotel: the interval of WatchDeadLetters is %s: it must be positive, such as time.Minute", interval)
	}
	m := t.stores
	w := &storeWatch{metrics: m, groups: map[letterSeries]deadletter.Group{}}
	callback, err := m.meter.RegisterCallback(w.observe, m.stored, m.age, m.failed)
	if err != nil {
		return fmt.Errorf("txidemotel: register the dead-letter gauges: %w", err)
	}
	for ctx.Err() == nil {
		w.count(ctx, store, interval)
		select {
		case <-ctx.Done():
		case <-time.After(interval):
		}
	}
	return callback.Unregister()
}

// letterSeries identifies a series of the gauges.
type letterSeries struct{ consumer, source string }

// storeWatch holds the latest count of one store.
type storeWatch struct {
	metrics *storeMetrics

	mu      sync.Mutex
	groups  map[letterSeries]deadletter.Group // a series whose letters are gone stays, with a zero Group
	failing bool
}

func (w *storeWatch) count(ctx context.Context, store *deadletter.Store, timeout time.Duration) {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	groups, err := store.Count(limited, deadletter.Filter{})
	if ctx.Err() != nil {
		return
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("%w: check that the database responds and the pool has a free connection, or raise the interval of %s", err, timeout)
	}
	if err != nil {
		otel.Handle(fmt.Errorf("txidemotel: the dead-letter gauges are not reported: %w", err))
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.failing = err != nil
	for series := range w.groups {
		w.groups[series] = deadletter.Group{}
	}
	for _, g := range groups {
		w.groups[letterSeries{g.Consumer, g.Source}] = g
	}
}

// observe never returns an error, because a periodic reader would then export none of the provider's metrics.
func (w *storeWatch) observe(_ context.Context, o metric.Observer) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failing {
		o.ObserveInt64(w.metrics.failed, 1)
		return nil
	}
	o.ObserveInt64(w.metrics.failed, 0)
	for series, g := range w.groups {
		var age time.Duration
		if g.Letters > 0 {
			age = max(time.Since(g.Oldest), 0) // the server's clock can be ahead
		}
		attrs := metric.WithAttributes(consumerKey.String(text(series.consumer)), sourceKey.String(text(series.source)))
		o.ObserveInt64(w.metrics.stored, g.Letters, attrs)
		o.ObserveFloat64(w.metrics.age, age.Seconds(), attrs)
	}
	return nil
}
