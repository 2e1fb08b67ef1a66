package envelope

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"
)

// Encode returns e in canonical form: one line of JSON with the members job, trace_id, data, meta, attempts and, if set,
// dead_letter, in that order. It never writes urn and does not escape HTML. Data is compacted; nil, empty or null Data
// becomes {}.
//
// Unknown members that [Decode] preserved are compacted and written after the known members of their object, in their
// original order. A consumer can therefore update and republish a newer producer's message without losing fields.
//
// Encode validates its output with Decode and returns the same kinds of [*Error], so the result always decodes to the same
// id. It does not check the schema's formats and enumerations.
func Encode(e Envelope) ([]byte, error) {
	if err := checkSize(e.Data); err != nil {
		return nil, err
	}
	if err := checkStrings(e); err != nil {
		return nil, err
	}
	body, err := marshal(e)
	if err != nil {
		return nil, &Error{
			Kind: ErrMalformed, Field: "data", Cause: err,
			Detail: "the value is invalid JSON or is nested too deeply: set Data to a JSON object",
		}
	}
	if _, err := Decode(body); err != nil {
		return nil, err
	}
	return body, nil
}

// wire is an Envelope as it is written: the order and names of the members are those of its fields.
type wire struct {
	Job        string          `json:"job"`
	TraceID    string          `json:"trace_id"`
	Data       json.RawMessage `json:"data"`
	Meta       json.RawMessage `json:"meta"`
	Attempts   int             `json:"attempts"`
	DeadLetter json.RawMessage `json:"dead_letter,omitempty"`
}

func marshal(e Envelope) ([]byte, error) {
	w := wire{Job: e.Job, TraceID: e.TraceID, Data: e.Data, Attempts: e.Attempts}
	if data := bytes.TrimSpace(e.Data); len(data) == 0 || string(data) == "null" {
		w.Data = json.RawMessage("{}")
	}
	var err error
	if w.Meta, err = withUnknown(e.Meta, e.Meta.unknown); err != nil {
		return nil, err
	}
	if d := e.DeadLetter; d != nil {
		if w.DeadLetter, err = withUnknown(d, d.unknown); err != nil {
			return nil, err
		}
	}
	return withUnknown(w, e.unknown)
}

// checkStrings refuses what cannot be refused afterwards: encoding/json replaces invalid UTF-8 while it writes.
func checkStrings(e Envelope) error {
	for _, t := range texts(e) {
		if !utf8.ValidString(t.value) {
			return &Error{
				Kind: ErrAmbiguous, Field: t.field,
				Detail: "invalid UTF-8 cannot be represented in JSON: encode binary values as text, for example as hex",
			}
		}
	}
	return nil
}

type text struct{ field, value string }

// texts lists everything in e that is text, by its path.
func texts(e Envelope) []text {
	all := []text{
		{"job", e.Job},
		{"trace_id", e.TraceID},
		{"data", string(e.Data)},
		{"meta.id", e.Meta.ID},
		{"meta.queue", e.Meta.Queue},
		{"meta.lang", e.Meta.Lang},
	}
	if d := e.DeadLetter; d != nil {
		all = append(
			all,
			text{"dead_letter.reason", d.Reason},
			text{"dead_letter.error", deref(d.Error)},
			text{"dead_letter.exception", deref(d.Exception)},
			text{"dead_letter.original_queue", d.OriginalQueue},
			text{"dead_letter.lang", d.Lang},
		)
	}
	return all
}

func deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
