package migrations

import (
	"fmt"
	"time"
)

// Interval is the time range that each partition covers. Partitions start at midnight UTC, regardless of the time zone of
// the server or session. Weeks start on Monday, and months on their first day.
type Interval int

// The partition intervals. The zero value means that the table is not partitioned.
const (
	Day Interval = iota + 1
	Week
	Month
)

// String returns the name of the constant, or "not set" for the zero value.
func (i Interval) String() string {
	switch i {
	case 0:
		return "not set"
	case Day:
		return "Day"
	case Week:
		return "Week"
	case Month:
		return "Month"
	default:
		return fmt.Sprintf("Interval(%d)", int(i))
	}
}

// atLeast is the time of the shortest partition.
func (i Interval) atLeast() time.Duration {
	const day = 24 * time.Hour
	switch i {
	case Week:
		return 7 * day
	case Month:
		return 28 * day
	default:
		return day
	}
}

func (i Interval) validate() error {
	if i < 0 || i > Month {
		return fmt.Errorf("is %s: it must be Day, Week, Month or zero", i)
	}
	return nil
}

// start returns the beginning of the partition that t is in.
func (i Interval) start(t time.Time) time.Time {
	t = t.UTC()
	year, month, day := t.Date()
	switch i {
	case Week:
		day -= int(t.Weekday()+6) % 7
	case Month:
		day = 1
	default:
	}
	return time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
}

// next returns the end of the partition that begins at start, which is the beginning of the one after it.
func (i Interval) next(start time.Time) time.Time {
	switch i {
	case Week:
		return start.AddDate(0, 0, 7)
	case Month:
		return start.AddDate(0, 1, 0)
	default:
		return start.AddDate(0, 0, 1)
	}
}

// fits reports whether a partition from one time to another is one of this interval.
func (i Interval) fits(from, to time.Time) bool {
	return from.Equal(i.start(from)) && to.Equal(i.next(from))
}
