package redistx

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

// The fields that a dead letter in the DeadLetter stream has after the entry's own. They replace those of an earlier dead letter.
const (
	FieldError  = "txidem-error"  // the reason
	FieldStream = "txidem-stream" // the source stream
	FieldID     = "txidem-id"     // the entry's id in that stream
	FieldGroup  = "txidem-group"  // the group that gave up on it
)

// moveScript stores a dead letter and acks the entry, both or neither: a failed XADD ends a script, whereas MULTI would go on
// to the XACK. It copies the fields from the stream, which has their order and repeated names, or else from its arguments.
// Lua passes at most 8,000 arguments, so a longer letter is returned for the caller to store.
var moveScript = entryScript(`
if fields and #redis.call('XPENDING', stream, group, id, id, 1) == 0 then return {} end
local added = {'` + FieldError + `', ARGV[4], '` + FieldStream + `', stream, '` + FieldID + `', id, '` + FieldGroup + `', group}
local source, letter, replaced = fields or ARGV, {}, {}
for i = 1, #added, 2 do replaced[added[i]] = true end
for i = fields and 1 or 5, #source, 2 do
	if not replaced[source[i]] then
		table.insert(letter, source[i])
		table.insert(letter, source[i + 1])
	end
end
for _, text in ipairs(added) do table.insert(letter, text) end
if #letter > 7900 then return letter end
redis.call('XADD', KEYS[2], '*', unpack(letter))
if not reused then redis.call('XACK', stream, group, id) end
return {}`)

// DeadLetter implements consume.Message.
func (e *entry) DeadLetter(ctx context.Context, reason string) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	err := e.move(ctx, reason)
	if err == nil {
		return nil
	}
	e.owner = ownerRejected
	if e.keep(maxKeptForDeadLetter) {
		return err
	}
	if claimErr := e.claim(ctx, e.owner, 0, e.attempt-1); claimErr != nil {
		return errors.Join(err, claimErr)
	}
	e.close()
	return fmt.Errorf("%w (%w until MinIdle has passed)", err, consume.ErrLost)
}

func (e *entry) move(ctx context.Context, reason string) error {
	args := []any{e.cfg.Group, e.msg.ID, e.digest, reason}
	for _, name := range slices.Sorted(maps.Keys(e.msg.Values)) {
		args = append(args, name, e.msg.Values[name])
	}
	unstored, err := e.eval(ctx, moveScript, []string{e.cfg.Stream, e.cfg.DeadLetter}, args...).Slice()
	switch {
	case err != nil:
	case len(unstored) == 0:
		e.close()
	default: // Ack follows
		_, err = bounded(ctx, func(ctx context.Context) (string, error) {
			return e.client.XAdd(ctx, &redis.XAddArgs{Stream: e.cfg.DeadLetter, Values: unstored}).Result()
		})
	}
	return err
}

// rescue dead-letters a trimmed entry that cannot stay in memory. last is its latest verdict.
func (e *entry) rescue(ctx context.Context, last consume.Verdict) error {
	cause := errTrimmed
	if last.Err != nil {
		cause = fmt.Errorf("%w; last error: %w", errTrimmed, last.Err)
	}
	delivery := e.policy.Receive(consume.Receipt{Attrs: []slog.Attr{slog.String("id", e.msg.ID)}})
	defer delivery.Close()
	verdict := consume.Verdict{Err: txidem.Permanent(cause), Committed: last.Committed}
	if _, err := delivery.Store(ctx, verdict, e, e.move); err != nil {
		return fmt.Errorf("%w, and is lost when this consumer stops: %w", errTrimmed, err)
	}
	if e.cfg.DeadLetterStore != nil { // move acks by itself
		_ = e.Ack(ctx) // only Redis 6.2 still lists the entry as pending; at worst it is logged as lost
	}
	return nil
}
