// Package parse reads the durations, times and connection strings of the command line.
package parse

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"
)

// A month has its greatest length, because a retention that is too short removes live records.
const (
	day   = 24 * time.Hour
	week  = 7 * day
	month = 31 * day
	year  = 365 * day
)

var units = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond, "μs": time.Microsecond, "ms": time.Millisecond,
	"s": time.Second, "sec": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "mins": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": day, "day": day, "days": day,
	"w": week, "week": week, "weeks": week,
	"mo": month, "mon": month, "mons": month, "month": month, "months": month,
	"y": year, "year": year, "years": year,
}

// term is a number with its unit.
var term = regexp.MustCompile(`(\d+\.?\d*|\.\d+) ?(\pL+) ?`)

// Duration reads a sum of terms such as 1y6mo, 1.5h or "30 days", or 0. The unit m means minutes.
func Duration(text string) (time.Duration, error) {
	sum := strings.TrimPrefix(strings.TrimSpace(text), "+")
	if sum == "0" {
		return 0, nil
	}
	invalid := fmt.Errorf("%q is not a duration such as 30d: the units are ms, s, min, h, d, w, mo and y", text)
	if sum == "" || term.ReplaceAllString(sum, "") != "" {
		return 0, invalid
	}
	var total time.Duration
	for _, match := range term.FindAllStringSubmatch(sum, -1) {
		unit, known := units[match[2]]
		if !known {
			return 0, invalid
		}
		d, fits := multiply(match[1], unit)
		if !fits || d > math.MaxInt64-total {
			return 0, fmt.Errorf("%q is too long: the limit is 292y", text)
		}
		total += d
	}
	return total, nil
}

// multiply returns a decimal number of units without floating-point rounding, and whether that fits a Duration.
func multiply(number string, unit time.Duration) (time.Duration, bool) {
	base := min(unit, time.Second)
	d, err := time.ParseDuration(number + strings.TrimPrefix(base.String(), "1"))
	factor := unit / base
	return d * factor, err == nil && d <= math.MaxInt64/factor
}

// Ambiguous reports whether the unit m in a valid duration could have been meant as months, and returns the two explicit
// spellings. It could not next to hours or seconds (1h30m), after days or weeks (1d30m), or where the minutes amount to a day
// or more (43200m).
func Ambiguous(text string) (minutes, months string, ambiguous bool) {
	for _, match := range term.FindAllStringSubmatch(text, -1) {
		number, unit := match[1], match[2]
		d, _ := multiply(number, units[unit])
		switch {
		case unit == "m" && d > 0 && d < day:
			minutes, months, ambiguous = minutes+number+"min", months+number+"mo", true
		case units[unit] < day, units[unit] < month && !ambiguous:
			return "", "", false
		default:
			minutes, months = minutes+number+unit, months+number+unit
		}
	}
	return minutes, months, ambiguous
}
