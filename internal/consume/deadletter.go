package consume

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"
	"unicode"

	"github.com/txidem/txidem-go/txidem"
)

const (
	// BrokerTimeout bounds each request that settles or extends a message. Such requests outlive the consumer's context.
	BrokerTimeout = 10 * time.Second

	// maxReason is in bytes. The reason counts towards the broker's size limits.
	maxReason = 1000
)

// DeadLetter carries out a verdict of DeadLetter through store. After an error the message must be kept: call Sleep and
// DeadLetter with the returned verdict.
func (d *Delivery) DeadLetter(
	ctx context.Context, v Verdict, store func(ctx context.Context, reason string) error,
) (Verdict, error) {
	if err := request(ctx, func(ctx context.Context) error { return store(ctx, Reason(v.Err)) }); err != nil {
		d.unstored++
		v.After = d.c.Backoff.Delay(d.unstored)
		d.Log(ctx, slog.LevelError, "dead letter not stored; keeping the message", err, slog.String("reason", Reason(v.Err)))
		d.c.emit(ctx, txidem.ConsumerEvent{Kind: txidem.DeadLetterFailed, Err: err})
		return v, err
	}
	d.Log(ctx, slog.LevelError, "message dead-lettered", v.Err, slog.Int("delivery", d.attempt))
	d.c.emit(ctx, txidem.ConsumerEvent{Kind: txidem.MessageDeadLettered, Cause: causeOf(v.Err), Err: v.Err})
	return v, nil
}

func causeOf(err error) txidem.Cause {
	switch {
	case errors.As(err, new(undecodableError)):
		return txidem.CauseUndecodable
	case txidem.Retryable(err), errors.Is(err, errUnacked):
		return txidem.CauseExhausted
	default:
		return txidem.CausePermanent
	}
}

// Reason returns the first line of err as a header value that every broker accepts: printable UTF-8, bounded and not empty.
func Reason(err error) string {
	line, _, _ := strings.Cut(strings.TrimSpace(err.Error()), "\n")
	line = strings.Map(func(r rune) rune {
		if !unicode.IsGraphic(r) {
			return ' '
		}
		return r
	}, line)
	line = strings.TrimSpace(strings.ToValidUTF8(line[:min(len(line), maxReason)], ""))
	if line == "" {
		return "the handler returned an error without text"
	}
	return line
}

func request(ctx context.Context, send func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), BrokerTimeout)
	defer cancel()
	return send(ctx)
}
