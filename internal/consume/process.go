package consume

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/txidem/txidem-go/internal/fault"
)

var (
	// ErrKeep is returned by Message.Delay to have the message wait in this process.
	ErrKeep = errors.New("keep the message")

	// ErrLost is wrapped by any method of Message but Handle when the broker has taken the message back.
	ErrLost = errors.New("the broker has reclaimed the message")
)

// Message is a message at its broker. Process logs the errors of its methods.
type Message interface {
	// Handle calls the user's handler. Nothing that the handler modifies may reach a later attempt or a dead letter.
	Handle(ctx context.Context) error

	// Extend renews the ack deadline. It may run concurrently with Handle and DeadLetter, but not with the other methods.
	Extend(ctx context.Context) error

	// Ack removes the message from its source. It also follows DeadLetter.
	Ack(ctx context.Context) error

	// Delay has the broker redeliver the message after a verdict of Retry or Wait. After an error the message waits here.
	Delay(ctx context.Context, v Verdict) error

	// DeadLetter returns when the broker has stored the dead letter. After an error it is called again. With a DeadLetterStore
	// it is not called, and the message must be [Storable].
	DeadLetter(ctx context.Context, reason string) error

	// GiveBack releases the message at shutdown. v is the latest verdict; before the first, only Counted is set.
	GiveBack(ctx context.Context, v Verdict) error
}

// Process makes the first attempt at m and settles it. If the message has to wait in this process, Process returns true and
// continues in the background until the message is settled or lost, or ctx ends.
func (c *Consumer) Process(ctx context.Context, r Receipt, m Message) (kept bool) {
	ctx, cancel := context.WithCancelCause(ctx)
	j := &job{Delivery: c.Receive(r), message: m, cancel: cancel}
	j.verdict.Counted = j.attempt - 1
	j.history.unlimited = c.GiveUpAfter == Never && r.Attempt > 1
	j.scheduleExtend()
	if j.step(ctx, c.acquireFree()) {
		j.close()
		return false
	}
	c.Keep(func() {
		defer j.close()
		for done := false; !done; {
			done = !j.await(ctx, j.sleep) || j.step(ctx, false)
		}
	})
	return true
}

// acquireFree takes a free slot even during shutdown: giving a new message back would spend one of its deliveries.
func (c *Consumer) acquireFree() bool {
	select {
	case c.slots <- struct{}{}:
		return true
	default:
		return false
	}
}

// job takes one message through its attempts.
type job struct {
	*Delivery
	message  Message
	verdict  Verdict
	extendAt time.Time
	cancel   context.CancelCauseFunc
}

func (j *job) close() {
	j.cancel(nil)
	j.Close()
}

// sleep leaves frequent probing to the first MaxSuspects held messages. A success of theirs wakes the others.
func (j *job) sleep(ctx context.Context) bool {
	v := j.verdict
	if v.Action == Hold && j.history.surplus && j.history.held != fault.Outage {
		v.After = j.c.Backoff.Delay(j.holds)
	}
	return j.Sleep(ctx, v)
}

// await keeps the message alive during wait, and gives it back if wait returns false.
func (j *job) await(ctx context.Context, wait func(context.Context) bool) (ok bool) {
	j.keepAlive(ctx, func() { ok = wait(ctx) })
	if !ok && !errors.Is(context.Cause(ctx), ErrLost) {
		j.giveBack(ctx)
	}
	return ok
}

func (j *job) giveBack(ctx context.Context) {
	if j.verdict.Committed {
		j.verdict.Action = DeadLetter
		if j.settle(ctx) {
			return
		}
	}
	j.send(ctx, "message not released to the broker", func(ctx context.Context) error { return j.message.GiveBack(ctx, j.verdict) })
}

// step makes an attempt, unless a dead letter is pending, and settles it. It reports whether the job is done.
func (j *job) step(ctx context.Context, hasSlot bool) bool {
	if j.verdict.Action != DeadLetter {
		if !hasSlot && !j.await(ctx, j.c.Acquire) {
			return true
		}
		// Extending ends after Timeout, so that the broker takes the message from a handler that hangs.
		running, cancel := j.c.attemptContext(ctx)
		j.keepAlive(running, func() { j.verdict = j.Judge(ctx, j.callContained(running, j.message.Handle)) })
		cancel()
		j.c.Release()
	}
	return j.settle(ctx)
}

func (j *job) settle(ctx context.Context) (done bool) {
	switch j.verdict.Action {
	case Hold:
		return false
	case Retry, Wait:
		return j.send(ctx, "retry not scheduled at the broker", func(ctx context.Context) error {
			return j.message.Delay(ctx, j.verdict)
		})
	case DeadLetter:
		var err error
		m, _ := j.message.(Storable) // the adapters of earlier releases have no store, and do not implement it
		j.keepAlive(context.WithoutCancel(ctx), func() { j.verdict, err = j.Store(ctx, j.verdict, m, j.message.DeadLetter) })
		if err != nil {
			return errors.Is(err, ErrLost)
		}
	case Ack:
	}
	j.send(ctx, "ack failed; the message will be redelivered", j.message.Ack)
	return true
}

// send makes a request to the broker and reports whether it succeeded.
func (j *job) send(ctx context.Context, failure string, f func(context.Context) error) bool {
	err := request(ctx, f)
	if err != nil && !errors.Is(err, ErrKeep) {
		j.Log(ctx, slog.LevelWarn, failure, err)
	}
	if errors.Is(err, ErrLost) {
		j.cancel(ErrLost)
	}
	return err == nil
}
