package txidem

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/txidem/txidem-go/internal/msgid"
	"github.com/txidem/txidem-go/internal/progress"
)

// Observer receives one event per delivery, or per message of a batch, after the connection has been released. It is called
// concurrently, on the delivery's goroutine, and delays the ack while it runs. A panic in it is ignored.
//
// [Guard.ClaimTx], [Guard.ClaimSQL] and [Guard.Lease] report only the claim: a new message is [Claimed], with no attempts.
type Observer func(ctx context.Context, e DeliveryEvent)

// DeliveryEvent describes a finished delivery.
type DeliveryEvent struct {
	Consumer string // empty for a Store that is not a Guard
	ID       string // the message id, verbatim

	// Outcome is zero if Err is set.
	Outcome Outcome

	// Err is the error that the caller received, or reports that the handler panicked or called runtime.Goexit.
	Err error

	// RememberErr is the error of [Store.Remember] after a successful handler. Another delivery could run the handler again.
	RememberErr error

	// TooOld is set if the message is older than the retention, and was accepted because of [Config.RunTooOld].
	TooOld bool

	// Replay is set for [Guard.Replay].
	Replay bool

	// Attempts is the number of handler calls that included this message. A pipeline's handler is called for a duplicate too.
	Attempts int

	// Group is the number of messages in the transaction that gave this one its result, or 1 if it ran alone. It is 0 without
	// [GroupBy].
	Group int

	// Claim is the time spent before the handler, over all attempts: acquiring a connection, BEGIN, the claim and the lookup.
	// For a pipeline it includes most of the statements' time. Handler is the time in the handler, over all attempts. Total is
	// the whole delivery, including pauses. Each message of a batch has the durations of the whole batch.
	Claim, Handler, Total time.Duration
}

// Delivery is the former name of [DeliveryEvent].
//
// Deprecated: Use [DeliveryEvent].
type Delivery = DeliveryEvent

// SlogObserver logs every delivery to l, with the id truncated to 64 bytes. The levels are:
//
//   - Debug for successes and duplicates;
//   - Info for [ErrInFlight];
//   - Warn for unguarded messages and a RememberErr;
//   - Error for any other error.
func SlogObserver(l *slog.Logger) Observer {
	return func(ctx context.Context, e DeliveryEvent) {
		l.LogAttrs(ctx, e.level(), "txidem delivery", e.attrs()...)
	}
}

func (e DeliveryEvent) level() slog.Level {
	switch {
	case errors.Is(e.Err, ErrInFlight):
		return slog.LevelInfo
	case e.Err != nil:
		return slog.LevelError
	case e.RememberErr != nil || e.Outcome == Unguarded:
		return slog.LevelWarn
	default:
		return slog.LevelDebug
	}
}

func (e DeliveryEvent) attrs() []slog.Attr {
	attrs := []slog.Attr{
		slog.String("consumer", e.Consumer),
		slog.String("message_id", msgid.Truncate(e.ID)),
		slog.String("outcome", e.Outcome.String()),
		slog.Int("attempts", e.Attempts),
		slog.Duration("claim", e.Claim),
		slog.Duration("handler", e.Handler),
		slog.Duration("total", e.Total),
	}
	if e.Group > 0 {
		attrs = append(attrs, slog.Int("group", e.Group))
	}
	if e.Err != nil {
		attrs = append(attrs, slog.Any("error", e.Err))
	}
	if e.RememberErr != nil {
		attrs = append(attrs, slog.Any("remember_error", e.RememberErr))
	}
	return attrs
}

func (o Observer) notify(ctx context.Context, e DeliveryEvent) {
	if o == nil {
		return
	}
	defer func() { _ = recover() }()
	o(ctx, e)
}

// errPanicked is what observers and tracers receive when the program's code did not return.
var errPanicked = errors.New("txidem: the handler or another callback panicked or called runtime.Goexit")

// monitor collects the event of one delivery, and reports to its observer and tracer.
type monitor struct {
	DeliveryEvent
	observer Observer
	tracer   Tracer
}

func newMonitor(cfg *Config, id string, o *options) *monitor {
	return &monitor{
		DeliveryEvent: DeliveryEvent{Consumer: cfg.Consumer, ID: id}, observer: o.observerOr(cfg.Observer), tracer: cfg.Tracer,
	}
}

// deliver is observe within a StepDelivery.
func (m *monitor) deliver(ctx context.Context, run func(context.Context) (Outcome, error)) (Outcome, error) {
	ctx, whole := m.start(ctx, StepDelivery)
	defer func() { whole.end(m.Outcome, m.Err) }()
	return m.observe(ctx, run)
}

// observe calls run, and reports its result or its panic to the observer.
func (m *monitor) observe(ctx context.Context, run func(context.Context) (Outcome, error)) (Outcome, error) {
	start := time.Now()
	m.Err = errPanicked
	defer func() {
		m.Total = time.Since(start)
		progress.Note(ctx, m.Err == nil && m.Outcome != Duplicate)
		if m.Err != nil {
			progress.NoteFailure(ctx, m.ID)
		}
		m.observer.notify(ctx, m.DeliveryEvent)
	}()
	m.Outcome, m.Err = run(ctx)
	return m.Outcome, m.Err
}

// callHandler counts and traces a call of the handler.
func (m *monitor) callHandler(ctx context.Context, handler func(context.Context) error) error {
	m.Attempts++
	return m.traceErr(ctx, StepHandler, handler)
}
