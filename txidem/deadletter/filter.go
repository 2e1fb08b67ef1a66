package deadletter

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/txidem"
)

// DefaultLimit is the default of [Filter.Limit] for [Store.List] and [Store.Groups].
const DefaultLimit = 1000

// Filter selects the letters that match all of its fields. The zero Filter matches every letter of the Store.
type Filter struct {
	// IDs and MessageIDs match any of their elements. A slice that is empty but not nil matches nothing.
	IDs        []int64
	MessageIDs []string

	Source string
	Cause  txidem.Cause

	// Error matches a part of the letter's error, or of its [Group.Pattern]. It is case-sensitive and has no wildcards.
	Error string

	// Since (inclusive) and Before (exclusive) apply to [Letter.FailedAt].
	Since, Before time.Time

	// After matches letters with a greater ID. Set it to the last ID of a page to get the next.
	After int64

	// Limit is the most letters to return or change, lowest ID first, or the most groups. Default: [DefaultLimit] for List and
	// Groups, and no limit for Retry and Discard.
	Limit int

	// OmitContent makes List leave Key, Headers, Properties and Body empty.
	OmitContent bool

	// Progress receives the number of letters changed so far, after each transaction of Retry or Discard.
	Progress func(changed int64)
}

func (f Filter) validate() error {
	if f.Limit < 0 {
		return fmt.Errorf("the filter's Limit is %d: it must not be negative", f.Limit)
	}
	return nil
}

// where returns the filter's condition and its arguments, and the order of ids in the form that an index provides.
func (s *Store) where(f Filter) (condition, order string, args pgx.NamedArgs) {
	conditions, order := []string{"id > @after"}, "id"
	if !s.cfg.AllConsumers {
		// With an equality, the planner could walk the primary key through the letters of all other consumers.
		conditions, order = []string{"(consumer, id) > (@consumer, @after)", "consumer <= @consumer"}, "consumer, id"
	}
	add := func(set bool, condition string) {
		if set {
			conditions = append(conditions, condition)
		}
	}
	add(f.IDs != nil, "id = ANY (@ids)")
	add(f.MessageIDs != nil, "message_id = ANY (@message_ids)")
	add(f.Source != "", "source = @source")
	add(f.Cause != "", "cause = @cause")
	add(f.Error != "", "(strpos(error, @error) > 0 OR strpos(error_pattern, @error) > 0)")
	add(!f.Since.IsZero(), "failed_at >= @since")
	add(!f.Before.IsZero(), "failed_at < @before")

	messageIDs := make([]string, len(f.MessageIDs))
	for i, id := range f.MessageIDs {
		messageIDs[i] = storable(id, maxName)
	}
	return strings.Join(conditions, " AND "), order, pgx.NamedArgs{
		"consumer": s.cfg.Consumer, "after": f.After, "ids": f.IDs, "message_ids": messageIDs, "source": f.Source,
		"cause": string(f.Cause), "error": storable(f.Error, math.MaxInt), "since": f.Since, "before": f.Before,
	}
}
