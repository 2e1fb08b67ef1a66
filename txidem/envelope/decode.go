package envelope

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/txidem/txidem-go/internal/consume/payload"
)

// MaxSize is the maximum size of an envelope: 512 MiB, the largest message that RabbitMQ can be configured to accept.
const MaxSize = 512 << 20

// The members that Decode interprets, for each object.
var (
	envelopeKeys   = []string{"job", "urn", "trace_id", "data", "meta", "attempts", "dead_letter"}
	metaKeys       = []string{"id", "queue", "lang", "schema_version", "created_at"}
	deadLetterKeys = []string{"reason", "error", "exception", "failed_at", "original_queue", "attempts", "lang"}
)

// Decode reads one envelope from body, ignoring a leading UTF-8 byte order mark. The result shares no memory with body.
//
// It returns a zero Envelope and an [*Error] for:
//   - a body that is not exactly one JSON object, exceeds [MaxSize], or is nested more than 10,000 levels deep
//     (ErrMalformed)
//   - a member of the wrong type, including a numeric meta.id, because parsers disagree on whether 1 equals 1.0
//     (ErrMalformed)
//   - a version, count or time that is quoted or has a fraction or exponent, and a count or time that is negative or
//     overflows its Go type (ErrMalformed)
//   - invalid UTF-8 or a lone surrogate such as \ud800 anywhere in the body, including data (ErrAmbiguous)
//   - a duplicate key, or a known key in the wrong case, at the top level or in meta or dead_letter (ErrAmbiguous)
//   - a job that differs from its alias urn when both are present (ErrAmbiguous)
//   - a missing or empty job and urn (ErrNoJob)
//   - a meta.schema_version that is missing or is an integer other than [SchemaVersion] (ErrUnsupportedVersion)
//
// Everything else is accepted. A null member counts as missing, and missing members decode to zero values, including
// trace_id and data, which the schema requires. The schema's formats and enumerations are not checked. data is copied byte
// for byte and may contain duplicate keys.
//
// meta.id is decoded verbatim, even if it contains NUL. If it is missing or empty, the message cannot be deduplicated; set
// txidem.Config.RequireID to reject such messages.
//
// Unknown members at the top level and in meta and dead_letter are preserved for [Encode]. They are stored in the
// corresponding Envelope, Meta or DeadLetter value, and are copied with it.
func Decode(body []byte) (Envelope, error) {
	if err := checkSize(body); err != nil {
		return Envelope{}, err
	}
	body = bytes.TrimPrefix(body, []byte("\ufeff"))
	if err := checkSyntax(body); err != nil {
		return Envelope{}, err
	}
	if err := checkText(body); err != nil {
		return Envelope{}, err
	}
	top, err := readObject("", body, envelopeKeys)
	if err != nil {
		return Envelope{}, err
	}
	return decodeEnvelope(top)
}

// Accepts reports whether [Decode] would accept body. Use it in a bridge or gateway that forwards valid bodies unchanged and
// dead-letters the rest. It costs as much as Decode, so call Decode instead if you need the envelope or the error.
func Accepts(body []byte) bool {
	_, err := Decode(body)
	return err == nil
}

func checkSize(body []byte) error {
	if len(body) <= MaxSize {
		return nil
	}
	return &Error{Kind: ErrMalformed, Detail: fmt.Sprintf(
		"the body has %d bytes, and the limit is %d: store the payload elsewhere and send a reference", len(body), MaxSize)}
}

// checkSyntax leaves to encoding/json what it does well: syntax, trailing data, and a limit on the depth.
func checkSyntax(body []byte) error {
	var whole json.RawMessage
	if err := json.Unmarshal(body, &whole); err != nil {
		return &Error{
			Kind: ErrMalformed,
			Detail: cmp.Or(payload.Misencoding(body),
				"the body is not one JSON value; it may be truncated, nested more than 10,000 levels deep, or in another "+
					"format: check the producer's output"),
			Cause: err,
		}
	}
	return nil
}

// decodeEnvelope reads meta first: a version that we do not know may have changed everything else.
func decodeEnvelope(top object) (Envelope, error) {
	meta, err := decodeMeta(top)
	if err != nil {
		return Envelope{}, err
	}
	letter, err := decodeDeadLetter(top)
	if err != nil {
		return Envelope{}, err
	}
	r := reader{object: top}
	e := Envelope{
		Job:        r.job(),
		TraceID:    r.text("trace_id"),
		Data:       r.data(),
		Meta:       meta,
		Attempts:   r.count("attempts"),
		DeadLetter: letter,
		unknown:    unknown(top.unknown),
	}
	if r.err != nil {
		return Envelope{}, r.err
	}
	return e, nil
}

func decodeMeta(top object) (Meta, error) {
	members := object{path: "meta"}
	if raw, ok := top.member("meta"); ok {
		var err error
		if members, err = readObject("meta", raw, metaKeys); err != nil {
			return Meta{}, err
		}
	}
	r := reader{object: members}
	m := Meta{
		SchemaVersion: r.version(),
		ID:            r.text("id"),
		Queue:         r.text("queue"),
		Lang:          r.text("lang"),
		CreatedAt:     r.millis("created_at"),
		unknown:       unknown(members.unknown),
	}
	return m, r.err
}

func decodeDeadLetter(top object) (*DeadLetter, error) {
	raw, ok := top.member("dead_letter")
	if !ok {
		return nil, nil
	}
	members, err := readObject("dead_letter", raw, deadLetterKeys)
	if err != nil {
		return nil, err
	}
	r := reader{object: members}
	d := &DeadLetter{
		Reason:        r.text("reason"),
		Error:         r.optionalText("error"),
		Exception:     r.optionalText("exception"),
		FailedAt:      r.millis("failed_at"),
		OriginalQueue: r.text("original_queue"),
		Attempts:      r.count("attempts"),
		Lang:          r.text("lang"),
		unknown:       unknown(members.unknown),
	}
	return d, r.err
}

// job reads job, or its inbound alias urn.
func (r *reader) job() string {
	job, urn := r.optionalText("job"), r.optionalText("urn")
	switch {
	case r.err != nil:
		return ""
	case job != nil && urn != nil && *job != *urn:
		r.fail(ErrAmbiguous, "job", "job and its alias urn differ: make the producer send only job")
	case job == nil:
		job = urn
	}
	if job == nil || *job == "" {
		r.fail(ErrNoJob, "job", "job and its alias urn are missing or empty; the body may not be an envelope: "+
			"make the producer set job")
		return ""
	}
	return *job
}

// version reads schema_version, the one number that says whether the others mean what we think. An integer of any size is
// a version, and but for one of them a version that we do not read.
func (r *reader) version() int {
	const key = "schema_version"
	raw, ok := r.member(key)
	if !ok {
		r.fail(ErrUnsupportedVersion, key, fmt.Sprintf(
			"the version is missing; the body may not be an envelope: make the producer set it to %d", SchemaVersion))
		return 0
	}
	version, err := strconv.Atoi(string(raw))
	switch {
	case err != nil && !errors.Is(err, strconv.ErrRange):
		r.fail(ErrMalformed, key, notInteger)
	case version != SchemaVersion:
		r.fail(ErrUnsupportedVersion, key, fmt.Sprintf("the version is %s, but this consumer supports only %d: "+
			"upgrade the consumer, or fix the producer", clip(string(raw)), SchemaVersion))
	}
	return version
}
