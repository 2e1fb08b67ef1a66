package msgid

import (
	"encoding/hex"
	"strings"
	"time"

	"github.com/txidem/txidem-go/internal/scopedid"
)

// TimeOfUUIDv7 implements txidem.TimeOfUUIDv7.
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

// TimeOfULID implements txidem.TimeOfULID.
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
