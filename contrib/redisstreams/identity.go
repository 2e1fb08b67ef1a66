package redistx

import (
	"crypto/sha1" //nolint:gosec // a checksum
	"encoding/binary"
	"fmt"

	"github.com/redis/go-redis/v9"
)

// entryScript returns a script about one entry, whose first arguments are the group, the id and the digest. In body, fields is
// the entry, or nil if it has left the stream. reused says that its id now belongs to another entry, which must be left
// alone: a producer that numbers its entries repeats ids after a failover or in a re-created stream.
func entryScript(body string) *redis.Script {
	return redis.NewScript(`
local function digest(fields)
	local values, sum = {}, 0
	for i = 1, #fields, 2 do values[fields[i]] = fields[i + 1] end
	for name, value in pairs(values) do
		sum = (sum + tonumber(redis.sha1hex(#name .. ':' .. name .. value):sub(1, 8), 16)) % 2^32
	end
	return sum
end
local stream, group, id = KEYS[1], ARGV[1], ARGV[2]
local found = redis.call('XRANGE', stream, id, id)[1]
local reused = found and digest(found[2]) ~= tonumber(ARGV[3])
local fields = found and not reused and found[2] or nil
` + body)
}

// digest matches the function in entryScript. It is a sum because go-redis does not keep the order of the fields, and uses
// SHA-1 because scripts have no other hash.
func digest(msg redis.XMessage) (sum uint32) {
	for name, value := range msg.Values {
		hash := sha1.Sum(fmt.Appendf(nil, "%d:%s%s", len(name), name, value)) //nolint:gosec // a checksum
		sum += binary.BigEndian.Uint32(hash[:])
	}
	return sum
}
