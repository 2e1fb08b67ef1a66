package envelope

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"strconv"
)

// Fingerprint returns a SHA-256 hash of Job and Data, which are the same in every delivery of a message. Pass the method
// expression Envelope.Fingerprint to txidem.FingerprintOf.
//
// Data is normalized so that re-encoding it in another language does not change the hash. Member order, white space, escapes
// and number formatting are ignored, and an empty object equals an empty array, as in PHP.
func (e Envelope) Fingerprint() []byte {
	h := sha256.New()
	h.Write(strconv.AppendQuote(nil, e.Job))
	h.Write(canonical(e.Data))
	return h.Sum(nil)
}

// canonical writes JSON in a form of its own. What is no JSON stays as it is.
func canonical(data json.RawMessage) []byte {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var value any
	if err := decoder.Decode(&value); err != nil {
		return data
	}
	text, err := json.Marshal(normal(value)) // sorts the members of objects
	if err != nil {
		return data
	}
	return text
}

// normal replaces what has more than one form.
func normal(value any) any {
	switch value := value.(type) {
	case json.Number:
		return normalNumber(value)
	case map[string]any:
		if len(value) == 0 {
			return []any{}
		}
		for name, member := range value {
			value[name] = normal(member)
		}
	case []any:
		for i, element := range value {
			value[i] = normal(element)
		}
	}
	return value
}

// normalNumber keeps integers of 64 bits exactly. Others are as near as a double is, which is what most languages read.
func normalNumber(n json.Number) json.Number {
	if i, err := strconv.ParseInt(n.String(), 10, 64); err == nil {
		return json.Number(strconv.FormatInt(i, 10))
	}
	f, err := n.Float64()
	switch {
	case err != nil:
		return n
	case f == float64(int64(f)) && f > -1<<53 && f < 1<<53:
		return json.Number(strconv.FormatInt(int64(f), 10))
	default:
		return json.Number(strconv.FormatFloat(f, 'g', -1, 64))
	}
}
