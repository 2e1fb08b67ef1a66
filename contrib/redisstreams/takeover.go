package redistx

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
)

const passesPerMinIdle = 4

// takeover is the position of a pass over the group's pending entries.
type takeover struct {
	from, to string    // the ids that are left; empty between passes
	turn     bool      // the latest fetch belonged to the pass
	finished time.Time // the end of the latest pass
}

// takeoverScript claims the due entries of one page. It returns the range that is left, the claimed entries, and the ids of
// trimmed ones. XAUTOCLAIM returns no delivery counts, and drops trimmed entries before they can be logged.
var takeoverScript = redis.NewScript(`
local worker, rejected, waiting = '` + ownerWorker + `', '` + ownerRejected + `', '` + ownerWaiting + `'
local stream, group, minIdle, count, from, to = KEYS[1], ARGV[1], ARGV[2], tonumber(ARGV[3]), ARGV[4], ARGV[5]
if from == '' then
	from, to = '-', redis.call('XPENDING', stream, group)[3] or '+'
end
local page = redis.call('XPENDING', stream, group, 'IDLE', minIdle, from, to, count + 100)
local claimed, trimmed = {}, {}
from = ''
for _, pending in ipairs(page) do
	local id, owner, idle, deliveries = unpack(pending)
	from = id == to and '' or '(' .. id
	-- Redis 8.8 reports an idle time of -1 for an entry that was released with XNACK.
	if idle >= (owner:sub(1, #waiting) == waiting and tonumber(owner:sub(#waiting + 1)) or -1) then
		local entry = redis.call('XRANGE', stream, id, id)[1]
		if entry then
			local attempt = math.min(deliveries + 1, 2^30)
			owner = owner == rejected and rejected or worker
			redis.call('XCLAIM', stream, group, owner, 0, id, 'RETRYCOUNT', attempt, 'JUSTID')
			table.insert(claimed, {id, attempt, owner, entry[2]})
			if #claimed == count then break end
		else
			table.insert(trimmed, id)
		end
	end
end
return {from, to, claimed, trimmed}`)

// takeOver continues the pass. It returns entries whose worker died or whose delay is over, even with an error.
func (c *consumer) takeOver(ctx context.Context, scan *takeover, count int) ([]*entry, error) {
	reply, err := c.eval(ctx, takeoverScript, []string{c.cfg.Stream},
		c.cfg.Group, c.cfg.MinIdle.Milliseconds(), count, scan.from, scan.to).Slice()
	if err != nil {
		return nil, err
	}
	if scan.from, scan.to = reply[0].(string), reply[1].(string); scan.from == "" {
		*scan = takeover{finished: time.Now()}
	}
	var entries []*entry
	for _, row := range reply[2].([]any) {
		entries = append(entries, c.parseClaimed(row.([]any)))
	}
	return entries, c.reportTrimmed(ctx, reply[3].([]any))
}

func (c *consumer) parseClaimed(row []any) *entry {
	msg := redis.XMessage{ID: row[0].(string), Values: map[string]any{}}
	for field := range slices.Chunk(row[3].([]any), 2) {
		msg.Values[field[0].(string)] = field[1]
	}
	return c.newEntry(msg, int(row[1].(int64)), row[2].(string))
}

// reportTrimmed logs before it acks, because the pending id is the last trace of a trimmed entry.
func (c *consumer) reportTrimmed(ctx context.Context, ids []any) error {
	if len(ids) == 0 {
		return nil
	}
	for _, id := range ids {
		c.policy.Log(ctx, slog.LevelError, "message lost: the stream was trimmed before it was settled", slog.Any("id", id))
	}
	_, err := bounded(ctx, func(ctx context.Context) (int64, error) {
		return c.client.Do(ctx, append([]any{"XACK", c.cfg.Stream, c.cfg.Group}, ids...)...).Int64()
	})
	return err
}
