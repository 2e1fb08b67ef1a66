package txidem

import (
	"encoding/hex"
	"strings"
	"time"

	"github.com/txidem/txidem-go/internal/scopedid"
)

// WithMessageTime says when the message was made, as its producer says; see [Config.MessageTime], which it comes before.
// Every copy of the message has to carry the same time. The zero time is one that is not known. It is for one message: the
// wrappers take [TimeOf], and ProcessBatch takes [WithMessageTimes].
func WithMessageTime(t time.Time) Option {
	return option(func(o *options) { o.made, o.timeOf = t, nil })
}

// WithMessageTimes is [WithMessageTime] for a batch: times has one for each id, in their order.
func WithMessageTimes(times []time.Time) BatchOption {
	return batchOption(func(o *options) { o.times, o.timeOf = times, nil })
}

// TimeOf is [WithMessageTime] for [Wrap], [WrapPipeline] and [WrapBatch]: f returns the time of a message. With a field for
// it that is
//
//	txidem.TimeOf(func(c Charge) time.Time { return c.CreatedAt })
func TimeOf[M any](f func(M) time.Time) Option {
	return option(func(o *options) { o.timeOf = f })
}

// timeOf returns when a message was made, in the microseconds that PostgreSQL keeps, or the zero time when that is not known.
// Where it is a part of the key it has to be known.
func (g *Guard) timeOf(id string, made time.Time) (time.Time, error) {
	if id == "" {
		return time.Time{}, nil
	}
	if made.IsZero() && g.cfg.MessageTime != nil {
		if t, known := g.cfg.MessageTime(id); known {
			made = t
		}
	}
	if made.IsZero() && g.partitioned() {
		return made, g.keyed(ErrNoMessageTime, id)
	}
	return storable(made), nil
}

// storable is a time as the server keeps it. One that its text forms have no room for is as wrong as the next that they
// have.
func storable(t time.Time) time.Time {
	switch year := t.UTC().Year(); {
	case t.IsZero():
		return t
	case year < 1:
		return time.Date(1, 1, 2, 0, 0, 0, 0, time.UTC)
	case year > 9999:
		return time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
	default:
		return t.UTC().Truncate(time.Microsecond)
	}
}

// TimeOfUUIDv7 returns the time in a version 7 UUID, for [Config.MessageTime]. It reads upper and lower case, with or without
// dashes, in braces or parentheses, after "urn:uuid:", and as the key in an id of contrib/http. It is false for any other
// text. The id is still stored verbatim: two spellings of one UUID are two messages.
//
// One in 64 hashes of 32 hex digits looks like a UUIDv7, so without dashes only a time from 2020 to a year from now counts.
// About one hash in 70,000 still passes: if your ids include hashes, wrap this function to exclude them.
func TimeOfUUIDv7(id string) (time.Time, bool) {
	id = bareUUID(scopedid.Key(id))
	dashed := len(id) == 36 && id[8] == '-' && id[13] == '-' && id[18] == '-' && id[23] == '-'
	if dashed {
		id = id[:8] + id[9:13] + id[14:18] + id[19:23] + id[24:]
	}
	b, err := hex.DecodeString(id)
	if err != nil || len(b) != 16 || b[6]>>4 != 7 || b[8]>>6 != 0b10 {
		return time.Time{}, false
	}
	if made := sinceEpoch(b[:6]); dashed || plausible(made) {
		return made, true
	}
	return time.Time{}, false
}

// bareUUID removes a URN prefix or enclosing brackets.
func bareUUID(id string) string {
	const urn = "urn:uuid:"
	switch last := len(id) - 1; {
	case last < len(urn):
		return id
	case strings.EqualFold(id[:len(urn)], urn):
		return id[len(urn):]
	case id[0] == '{' && id[last] == '}', id[0] == '(' && id[last] == ')':
		return id[1:last]
	default:
		return id
	}
}

func plausible(made time.Time) bool {
	return made.UTC().Year() >= 2020 && made.Before(time.Now().AddDate(1, 0, 0))
}

// sinceEpoch reads milliseconds since 1970, the most significant byte first.
func sinceEpoch(b []byte) time.Time {
	var ms int64
	for _, digit := range b {
		ms = ms<<8 | int64(digit)
	}
	return time.UnixMilli(ms)
}

// crockford are the digits of a ULID.
const crockford = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

// TimeOfULID returns the time in a ULID of 26 characters, in either case, also as the key in an id of contrib/http. It is
// false for any other text. It is for [Config.MessageTime].
func TimeOfULID(id string) (time.Time, bool) {
	id = scopedid.Key(id)
	if len(id) != 26 || id[0] > '7' {
		return time.Time{}, false
	}
	var ms int64
	for i := range len(id) {
		c := id[i]
		if 'a' <= c && c <= 'z' {
			c -= 'a' - 'A'
		}
		digit := strings.IndexByte(crockford, c)
		if digit < 0 {
			return time.Time{}, false
		}
		if i < 10 {
			ms = ms<<5 | int64(digit)
		}
	}
	return time.UnixMilli(ms), true
}
