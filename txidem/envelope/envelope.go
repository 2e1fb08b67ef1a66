package envelope

import (
	"encoding/json"
	"time"
)

// SchemaVersion is the only meta.schema_version that this package reads and writes.
const SchemaVersion = 1

// Envelope is a decoded message. Its values are not trimmed, case-folded or normalized.
//
// An Envelope is a plain value; concurrent reads are safe, and concurrent writes are not. Copies share Data and DeadLetter.
type Envelope struct {
	// Job is a URN that identifies the type of the message. Never empty after Decode.
	Job string

	// TraceID is shared by all messages in a causal chain, so it cannot be used as a message id.
	TraceID string

	// Data is the payload, a JSON object, exactly as it appears in the body. It is nil if data is missing or null.
	Data json.RawMessage

	// Meta is the producer's metadata.
	Meta Meta

	// Attempts is the transport's delivery count. Never negative after Decode.
	Attempts int

	// DeadLetter is nil unless the message was dead-lettered.
	DeadLetter *DeadLetter

	unknown unknown
}

// ID returns Meta.ID, which is empty if the message has no id. Pass the method expression Envelope.ID to txidem.Wrap as the
// id function.
func (e Envelope) ID() string { return e.Meta.ID }

// CreatedAt returns the creation time set by the producer, or the zero Time if there is none. Pass the method expression
// Envelope.CreatedAt to txidem.TimeOf.
func (e Envelope) CreatedAt() time.Time { return e.Meta.CreatedTime() }

// MarshalJSON calls [Encode]. json.Marshal then escapes HTML characters, which does not change the decoded values.
func (e Envelope) MarshalJSON() ([]byte, error) { return Encode(e) }

// UnmarshalJSON calls [Decode], so json.Unmarshal applies the same checks. On error, e is unchanged.
func (e *Envelope) UnmarshalJSON(body []byte) error {
	decoded, err := Decode(body)
	if err != nil {
		return err
	}
	*e = decoded
	return nil
}

// Meta is the metadata that the producer attaches to a message.
type Meta struct {
	// ID uniquely identifies the message. Empty if missing.
	ID string `json:"id"`

	// Queue is the logical queue that the message was sent to.
	Queue string `json:"queue"`

	// Lang is the producer's language tag, such as "php" or "go". Any value is accepted.
	Lang string `json:"lang"`

	// SchemaVersion must equal the constant [SchemaVersion] for Encode, and always does after Decode.
	SchemaVersion int `json:"schema_version"`

	// CreatedAt is the creation time in Unix milliseconds, or 0 if missing. Never negative after Decode.
	CreatedAt int64 `json:"created_at"`

	unknown unknown
}

// CreatedTime returns CreatedAt as a time in UTC, and the zero Time when CreatedAt is 0.
func (m Meta) CreatedTime() time.Time {
	if m.CreatedAt == 0 {
		return time.Time{}
	}
	return time.UnixMilli(m.CreatedAt).UTC()
}

// DeadLetter records why and when a message was dead-lettered.
type DeadLetter struct {
	// Reason is "failed", "unknown_urn" or "poison" in schema version 1. Any value is accepted.
	Reason string `json:"reason"`

	// Error is the message of the last error, or nil if missing or null.
	Error *string `json:"error"`

	// Exception is the name of the error's type in the producer's language, or nil if missing or null.
	Exception *string `json:"exception"`

	// FailedAt is the time of dead-lettering in Unix milliseconds. Never negative after Decode.
	FailedAt int64 `json:"failed_at"`

	// OriginalQueue is the queue that the message was consumed from.
	OriginalQueue string `json:"original_queue"`

	// Attempts is the number of deliveries before dead-lettering. Never negative after Decode.
	Attempts int `json:"attempts"`

	// Lang is the language tag of the consumer that dead-lettered the message. Empty if missing.
	Lang string `json:"lang,omitempty"`

	unknown unknown
}
