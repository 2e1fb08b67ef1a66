package kafkatx

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// The properties of a letter. Stored letters outlive releases, so their names and formats cannot change.
const (
	propertyPartition     = "partition"
	propertyOffset        = "offset"
	propertyTimestamp     = "timestamp"
	propertyTimestampType = "timestamp-type"
	propertyLeaderEpoch   = "leader-epoch"
	propertyProducerID    = "producer-id"
	propertyProducerEpoch = "producer-epoch"
)

// timestampTypes has Kafka's names for the results of kgo.RecordAttrs.TimestampType.
var timestampTypes = map[int8]string{-1: "NoTimestampType", 0: "CreateTime", 1: "LogAppendTime"}

// timestampAttributes has the attributes of a record batch for each of those names.
var timestampAttributes = map[string]int16{"NoTimestampType": 1 << 7, "LogAppendTime": 1 << 3}

var errIncomplete = txidem.Permanent(errors.New("kafkatx: the letter lacks a valid partition, offset or timestamp, " +
	"so this adapter did not store it: store it again with the properties that the README lists, and discard this one"))

// storable implements consume.Storable.
type storable struct {
	record *kgo.Record
	p      *partition
}

func (s storable) Letter(context.Context) (deadletter.Letter, error) {
	r := s.record
	l := deadletter.Letter{Source: letterSource(r.Topic, s.p.c.subscription.group), Ref: s.ref(), Key: r.Key, Body: r.Value}
	for _, h := range r.Headers {
		l.Headers = append(l.Headers, deadletter.Field{Name: h.Key, Value: h.Value})
	}
	l.Properties = deadletter.Fields{
		{Name: propertyPartition, Value: fmt.Append(nil, r.Partition)},
		{Name: propertyOffset, Value: fmt.Append(nil, r.Offset)},
		{Name: propertyTimestamp, Value: r.Timestamp.UTC().AppendFormat(nil, time.RFC3339Nano)},
		{Name: propertyTimestampType, Value: []byte(timestampTypes[r.Attrs.TimestampType()])},
		{Name: propertyLeaderEpoch, Value: fmt.Append(nil, r.LeaderEpoch)},
		{Name: propertyProducerID, Value: fmt.Append(nil, r.ProducerID)},
		{Name: propertyProducerEpoch, Value: fmt.Append(nil, r.ProducerEpoch)},
	}
	return l, nil
}

// ref includes the topic's id, as Kafka's tools print it, because a re-created topic reuses the offsets.
func (s storable) ref() string {
	ref := fmt.Sprintf("%d/%d", s.record.Partition, s.record.Offset)
	s.p.mu.Lock()
	topic := s.p.id
	s.p.mu.Unlock()
	if topic.uuid == [16]byte{} {
		return ref
	}
	return ref + "@" + base64.RawURLEncoding.EncodeToString(topic.uuid[:])
}

// restore rebuilds the record of a letter. It does not guess a position or a time, because a handler may derive its id from them.
func restore(l deadletter.Letter) (*kgo.Record, error) {
	p := l.Properties
	partition, offset := number[int32](p, propertyPartition), number[int64](p, propertyOffset)
	timestamp, err := time.Parse(time.RFC3339Nano, string(p.Get(propertyTimestamp)))
	if err != nil || partition < 0 || offset < 0 {
		return nil, errIncomplete
	}
	if !timestamp.IsZero() {
		timestamp = timestamp.Local() // as franz-go returns it
	}
	r := &kgo.Record{
		Topic: sourceTopic(l.Source), Partition: partition, Offset: offset, Timestamp: timestamp, Key: l.Key, Value: l.Body,
		Attrs:       recordAttrs(timestampAttributes[string(p.Get(propertyTimestampType))]),
		LeaderEpoch: number[int32](p, propertyLeaderEpoch),
		ProducerID:  number[int64](p, propertyProducerID), ProducerEpoch: number[int16](p, propertyProducerEpoch),
	}
	for _, h := range l.Headers {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: h.Name, Value: h.Value})
	}
	return r, nil
}

// number returns a property, or -1, Kafka's value for unknown, if it is missing or invalid.
func number[N int16 | int32 | int64](properties deadletter.Fields, name string) N {
	n, err := strconv.ParseInt(string(properties.Get(name)), 10, 64)
	if err != nil || int64(N(n)) != n {
		return -1
	}
	return N(n)
}

// recordAttrs decodes a batch with one empty record, because kgo.RecordAttrs has no constructor.
func recordAttrs(attributes int16) kgo.RecordAttrs {
	const recordLength, batchPrefix = 6, 12 // the lengths exclude themselves, and the batch's also its offset
	record := kmsg.Record{Length: recordLength}
	batch := kmsg.RecordBatch{Magic: 2, Attributes: attributes, NumRecords: 1, Records: record.AppendTo(nil)}
	batch.Length = int32(len(batch.AppendTo(nil)) - batchPrefix) //nolint:gosec // under 100
	fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{DisableCRCValidation: true},
		&kmsg.FetchResponseTopicPartition{RecordBatches: batch.AppendTo(nil)}, kgo.DefaultDecompressor(), nil)
	if len(fetched.Records) == 0 {
		return kgo.RecordAttrs{}
	}
	return fetched.Records[0].Attrs
}
