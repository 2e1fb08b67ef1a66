package redistx

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

// An entry that waits in memory is retried on time, keeps its dead-letter reason and survives trimming. Beyond these numbers
// entries wait in Redis instead, so that the policy's limit never stops fetching. Retries have the lower limit because they
// compete with new entries for handlers.
const (
	maxKeptForRetry      = 100
	maxKeptForDeadLetter = consume.MaxKept / 2
)

var (
	errTrimmed  = errors.New("the entry was trimmed or deleted from the stream before it was settled")
	errRejected = txidem.Permanent(errors.New("the dead letter could not be stored at first; the log has the original reason"))
)

// entry is a pending stream entry. It implements consume.Message and consume.Storable.
type entry struct {
	*consumer
	msg    redis.XMessage
	digest uint32

	mu       sync.Mutex // orders Extend with Handle, DeadLetter and Letter
	owner    string
	attempt  int       // the delivery count in Redis
	due      time.Time // of a retry that has not started
	inMemory bool      // counted in consumer.kept
	trimmed  bool      // and logged
	closed   bool      // settled, or left to other workers
}

func (c *consumer) newEntry(msg redis.XMessage, attempt int, owner string) *entry {
	return &entry{consumer: c, msg: msg, digest: digest(msg), attempt: attempt, owner: owner}
}

// Handle implements consume.Message.
func (e *entry) Handle(ctx context.Context) error {
	if e.owner == ownerRejected {
		return e.rejection()
	}
	if !e.due.IsZero() {
		e.countRetry(ctx)
	}
	msg := e.msg
	msg.Values = maps.Clone(msg.Values)
	return e.handle(ctx, msg)
}

// countRetry records an attempt in Redis, so that it counts even if it crashes the process.
func (e *entry) countRetry(ctx context.Context) {
	e.mu.Lock()
	e.attempt, e.due = e.attempt+1, time.Time{}
	e.mu.Unlock()
	if err := e.Extend(ctx); err != nil {
		e.warn(ctx, "delivery count not updated", err)
	}
}

// Extend implements consume.Message.
func (e *entry) Extend(ctx context.Context) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.claim(ctx, e.owner, 0, e.attempt); !errors.Is(err, errTrimmed) {
		return err
	}
	if !e.trimmed {
		e.trimmed = true
		e.warn(ctx, "this process has the only copy of a message", errTrimmed)
	}
	return nil
}

var ackScript = entryScript(`return reused and 0 or redis.call('XACK', stream, group, id)`)

// Ack implements consume.Message.
func (e *entry) Ack(ctx context.Context) error {
	if e.closed {
		return nil
	}
	e.close()
	return e.observe(e.evalShared(ctx, ackScript, e.cfg.Group, e.msg.ID, e.digest).Err())
}

// Delay implements consume.Message.
func (e *entry) Delay(ctx context.Context, v consume.Verdict) error {
	if v.Action == consume.Retry {
		e.due = time.Now().Add(v.After)
	}
	if e.keep(maxKeptForRetry) {
		return consume.ErrKeep
	}
	return e.release(ctx, v, v.After)
}

// GiveBack implements consume.Message.
func (e *entry) GiveBack(ctx context.Context, v consume.Verdict) error {
	return e.release(ctx, v, time.Until(e.due))
}

// release lets any worker take the entry over after delay. Nobody can take over a trimmed entry, so it is dead-lettered.
func (e *entry) release(ctx context.Context, v consume.Verdict, delay time.Duration) error {
	owner, idle := dueAfter(delay, e.cfg.MinIdle)
	if e.owner == ownerRejected || v.Committed { // another attempt at a committed entry would ack it as a duplicate
		owner = ownerRejected
	}
	err := e.claim(ctx, owner, idle, v.Counted)
	if errors.Is(err, errTrimmed) || err != nil && e.trimmed && e.cfg.DeadLetterStore != nil { // the store works without Redis
		err = e.rescue(ctx, v)
	}
	if err == nil {
		e.close()
	}
	return err
}

// claimScript also claims a trimmed entry, if its group still exists, so that no other worker reports it as lost.
var claimScript = entryScript(`
if reused then return 'trimmed' end
local call = fields and redis.call or redis.pcall
local claimed = call('XCLAIM', stream, group, ARGV[4], 0, id, 'IDLE', ARGV[5], 'RETRYCOUNT', ARGV[6], 'JUSTID')
if not fields then return 'trimmed' end
return #claimed == 0 and 'settled' or 'claimed'`)

// claim sets the entry's state in the group's pending list.
func (e *entry) claim(ctx context.Context, owner string, idleMillis int64, deliveries int) error {
	if e.closed {
		return nil
	}
	state, err := e.evalShared(ctx, claimScript, e.cfg.Group, e.msg.ID, e.digest, owner, idleMillis, deliveries).Text()
	switch state {
	case "trimmed":
		return errTrimmed
	case "settled":
		e.close()
		return fmt.Errorf("%w: the entry is no longer pending", consume.ErrLost)
	default:
		return e.observe(err)
	}
}

// keep reports whether the entry may wait in memory.
func (e *entry) keep(limit int64) bool {
	if !e.inMemory && !e.closed {
		if e.inMemory = e.kept.Add(1) <= limit; !e.inMemory {
			e.kept.Add(-1)
		}
	}
	return e.inMemory
}

func (e *entry) close() {
	if e.inMemory {
		e.kept.Add(-1)
	}
	e.inMemory, e.closed = false, true
}

func (e *entry) warn(ctx context.Context, text string, err error) {
	e.policy.Log(ctx, slog.LevelWarn, text, slog.String("id", e.msg.ID), slog.Any("error", err))
}
