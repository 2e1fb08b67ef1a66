package kafkatx

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/txidem/txidem-go/internal/consume"
	"github.com/txidem/txidem-go/txidem"
)

// Handler processes a record; nil lets its offset be committed. Each attempt receives its own copy of the record. txidem.Wrap
// and its variants return a Handler for *kgo.Record, and [JSON] makes one for your own type.
type Handler func(context.Context, *kgo.Record) error

// BatchHandler processes records of one partition, and returns a result for each. txidem.WrapBatch returns one for
// *kgo.Record, and [JSONBatch] makes one for your own type.
type BatchHandler func(context.Context, []*kgo.Record) []txidem.Result

// JSON returns a Handler that decodes each record's value. Undecodable values and tombstones are dead-lettered. The record's
// headers are available through [txidem.HeadersFrom] and [txidem.HeaderReader]. It panics when handle is nil.
func JSON[M any](handle func(context.Context, M) error) Handler {
	return consume.JSON(pkg, contents, handle)
}

// JSONBatch is [JSON] for batches. handle receives the records that could be decoded. Their headers are available through
// txidem.HeaderReader only.
func JSONBatch[M any](handle func(context.Context, []M) []txidem.Result) BatchHandler {
	if handle == nil {
		panic("kafkatx: JSONBatch needs a handler")
	}
	return func(ctx context.Context, records []*kgo.Record) []txidem.Result {
		results := make([]txidem.Result, len(records))
		messages, places := make([]M, 0, len(records)), make([]int, 0, len(records))
		for i, record := range records {
			m, err := decode[M](record)
			if err != nil {
				results[i].Err = err
				continue
			}
			messages, places = append(messages, m), append(places, i)
		}
		if len(messages) == 0 {
			return results
		}
		for i, result := range complete(handle(ctx, messages), len(messages)) {
			results[places[i]] = result
		}
		return results
	}
}

// complete panics when results are missing: a record without one would be taken for processed.
func complete(results []txidem.Result, records int) []txidem.Result {
	if len(results) != records {
		panic(fmt.Sprintf("kafkatx: the handler returned %d results for %d records", len(results), records))
	}
	return results
}

func decode[M any](record *kgo.Record) (m M, err error) {
	value, headers, err := contents(record)
	if err == nil {
		m, _, err = consume.Decode[M](pkg, value, headers)
	}
	return m, err
}

var errTombstone = consume.Undecodable(errors.New(
	"kafkatx: the record is a tombstone (its value is null): handle or skip it in a Handler for *kgo.Record"))

func contents(record *kgo.Record) ([]byte, txidem.Headers, error) {
	if record.Value == nil {
		return nil, nil, errTombstone
	}
	headers := make(txidem.Headers, len(record.Headers))
	for _, h := range record.Headers {
		headers[h.Key] = append(headers[h.Key], string(h.Value))
	}
	return record.Value, headers, nil
}
