package cli

import (
	"encoding/base64"
	"time"
	"unicode/utf8"

	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// letter is a dead letter as list and show print it.
type letter struct {
	Number       int64        `json:"letter"`
	Consumer     string       `json:"consumer"`
	Source       string       `json:"source"`
	Ref          rawBytes     `json:"ref"`
	MessageID    string       `json:"message_id"` // empty if unknown
	Cause        txidem.Cause `json:"cause"`
	Error        string       `json:"error"`
	Attempts     int          `json:"attempts"`
	Size         int          `json:"size_bytes"`
	FailedAt     time.Time    `json:"failed_at"`
	LastFailedAt time.Time    `json:"last_failed_at"`
	Marked       bool         `json:"marked"`
	Content      *content     `json:"content,omitempty"`
}

// content is the part of a letter that is printed only on request.
type content struct {
	Key        rawBytes `json:"key"`
	Headers    []field  `json:"headers"`
	Properties []field  `json:"properties"`
	Body       rawBytes `json:"body"`
}

type field struct {
	Name  rawBytes `json:"name"`
	Value rawBytes `json:"value"`
}

func newLetter(l deadletter.Letter, withContent bool) letter {
	printed := letter{
		Number: l.ID, Consumer: l.Consumer, Source: l.Source, Ref: rawBytes(l.Ref), MessageID: l.MessageID, Cause: l.Cause,
		Error: l.Error, Attempts: l.Attempts, Size: l.Size, FailedAt: l.FailedAt.UTC(), LastFailedAt: l.LastFailedAt.UTC(),
		Marked: l.Marked,
	}
	if withContent {
		printed.Content = &content{Key: l.Key, Headers: newFields(l.Headers), Properties: newFields(l.Properties), Body: l.Body}
	}
	return printed
}

func newFields(stored deadletter.Fields) []field {
	fields := make([]field, len(stored))
	for i, f := range stored {
		fields[i] = field{Name: rawBytes(f.Name), Value: f.Value}
	}
	return fields
}

func (l letter) state() string {
	if l.Marked {
		return "marked"
	}
	return "failed"
}

// rawBytes is a value that is stored byte for byte.
type rawBytes []byte

// MarshalJSON returns null for nil, a string for valid UTF-8, and otherwise {"base64": "..."}.
func (b rawBytes) MarshalJSON() ([]byte, error) {
	switch {
	case b == nil:
		return []byte("null"), nil
	case utf8.Valid(b):
		text, err := encodeJSON(string(b))
		return []byte(text), err
	default:
		return []byte(`{"base64":"` + base64.StdEncoding.EncodeToString(b) + `"}`), nil
	}
}

// String returns the value for the printer, which escapes it.
func (b rawBytes) String() string {
	const limit = 16 << 10
	switch {
	case b == nil:
		return "(none)"
	case len(b) == 0:
		return "(empty)"
	case len(b) > limit:
		return string(b[:limit]) + "… (cut at 16 KiB: use --json or --body for the rest)"
	default:
		return string(b)
	}
}
