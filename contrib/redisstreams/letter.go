package redistx

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/redis/go-redis/v9"

	"github.com/txidem/txidem-go/internal/handlertx"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

var errNoFields = txidem.Permanent(errors.New("redistx: the letter has no fields, so this adapter did not store it: " +
	"store it again with the entry's fields as its headers, and discard this one"))

// committedError is errRejected for an entry whose handler may have committed by itself. It matches handlertx.ErrEnded, so that a
// retry does not delete the letter as a duplicate. It does not wrap it, or the policy would blame the current release.
type committedError struct{ error }

func (committedError) Is(target error) bool { return target == handlertx.ErrEnded }

func (e committedError) Unwrap() error { return e.error }

// rejection is the error for an entry of ownerRejected. With a DeadLetterStore, only committed entries are released to that owner.
func (c *consumer) rejection() error {
	if c.cfg.DeadLetterStore == nil {
		return errRejected
	}
	return committedError{errRejected}
}

// letterSource has a prefix that keeps the letters apart from those of another broker with the same names. Stored letters outlive
// releases, so its format cannot change.
func (c Config) letterSource() string {
	return "redis:" + sourceName(c.Stream) + "/" + sourceName(c.Group)
}

// sourceName quotes a name that is binary, or that would make the source ambiguous. QuoteToASCII, unlike Quote, does not depend
// on the version of Unicode.
func sourceName(name string) string {
	if utf8.ValidString(name) && !strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == '/' || r == '"' }) {
		return name
	}
	return strconv.QuoteToASCII(name)
}

// Letter implements consume.Storable. An entry has no body, so all of its fields are headers. They are sorted, so that the letter
// is the same whether they come from the stream or from memory.
func (e *entry) Letter(ctx context.Context) (deadletter.Letter, error) {
	fields, err := e.readFields(ctx)
	if err != nil {
		return deadletter.Letter{}, fmt.Errorf("read the entry's fields from Redis: %w", err)
	}
	if len(fields) == 0 {
		for name, value := range e.msg.Values {
			fields = append(fields, deadletter.Field{Name: name, Value: fmt.Append([]byte{}, value)})
		}
	}
	slices.SortStableFunc(fields, func(a, b deadletter.Field) int { return cmp.Compare(a.Name, b.Name) })
	return deadletter.Letter{Source: e.cfg.letterSource(), Ref: e.msg.ID, Headers: fields}, nil
}

var fieldsScript = entryScript(`return fields or {}`)

// readFields returns the fields in the stream, or none if the entry has left it. go-redis keeps only the last value of a
// repeated name.
func (e *entry) readFields(ctx context.Context) (fields deadletter.Fields, err error) {
	e.mu.Lock()
	trimmed := e.trimmed
	e.mu.Unlock()
	if trimmed {
		return nil, nil
	}
	flat, err := e.eval(ctx, fieldsScript, []string{e.cfg.Stream}, e.cfg.Group, e.msg.ID, e.digest).StringSlice()
	for pair := range slices.Chunk(flat, 2) {
		fields = append(fields, deadletter.Field{Name: pair[0], Value: []byte(pair[1])})
	}
	return fields, err
}

// retryLetter passes a letter to the handler. No entry of a stream is without fields.
func (c *consumer) retryLetter(ctx context.Context, l deadletter.Letter) error {
	if len(l.Headers) == 0 {
		return errNoFields
	}
	msg := redis.XMessage{ID: l.Ref, Values: make(map[string]any, len(l.Headers))}
	for _, field := range l.Headers {
		msg.Values[field.Name] = string(field.Value)
	}
	return c.handle(ctx, msg)
}
