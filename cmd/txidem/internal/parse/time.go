package parse

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// timestamp captures the date, hour and minute, seconds, and zone. A zone name after an offset, as Go prints it, is ignored.
var timestamp = regexp.MustCompile(
	`^(\d{4}-\d\d-\d\d)(?:[T ](\d?\d:\d\d)(:\d\d(?:[.,]\d+)?)?)? ?(?:(Z|UTC|GMT)|([+-][\d:]+)(?: [A-Z]{3,5})?)?$`)

// Time reads a timestamp in RFC 3339 or as psql prints it. The time zone is required: the operator's, the server's and UTC
// are all plausible, and abbreviations such as IST are ambiguous.
func Time(text string) (time.Time, error) {
	invalid := fmt.Errorf(`%q is not a time such as 2026-01-31T12:00:00Z or "2026-01-31 12:00:00.123+01"`, text)
	match := timestamp.FindStringSubmatch(strings.ToUpper(strings.TrimSpace(text)))
	if match == nil {
		return time.Time{}, invalid
	}
	date, clock, seconds, utc, offset := match[1], match[2], match[3], match[4], match[5]
	if clock == "" || utc+offset == "" {
		return time.Time{}, fmt.Errorf("%q needs a time of day and a time zone, such as %sT00:00:00Z for UTC", text, date)
	}
	if seconds == "" {
		seconds = ":00"
	}
	if utc != "" {
		offset = "Z"
	}
	for _, zone := range []string{"Z07:00", "Z0700", "Z07"} {
		if t, err := time.Parse(time.DateTime+zone, date+" "+clock+seconds+offset); err == nil {
			return t, nil
		}
	}
	return time.Time{}, invalid
}
