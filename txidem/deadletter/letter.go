package deadletter

import (
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/txidem"
)

// MaxSource is the limit of [Letter.Source], in bytes.
const MaxSource = 1024

// Letter is a message that a consumer gave up on. Ref, Key, Headers, Properties and Body are stored byte for byte, and a nil Key,
// Body or field value stays distinct from an empty one.
type Letter struct {
	// Source names where the message came from, such as a queue. It selects the handler for a retry. It must be UTF-8 without
	// NUL, of 1 to [MaxSource] bytes.
	Source string

	// Ref identifies the message at its source, such as by partition and offset. It must not be empty.
	Ref string

	Key        []byte
	Headers    Fields
	Properties Fields // what else the handler needs to know about the message, such as its subject
	Body       []byte

	// MessageID is the id that the handler passes to txidem, or empty if it is unknown. Error is the text of the latest failure.
	// In both, NUL and invalid UTF-8 become U+FFFD. MessageID is cut at 1,024 bytes, and Error at 8,192.
	MessageID string
	Error     string

	Cause    txidem.Cause // why the message was dead-lettered; a retry can only change it to CauseCommitted
	Attempts int          // each failed retry adds one

	// The Store sets the remaining fields, and [Store.Put] ignores them.

	ID           int64 // unique in the table, and ascending
	Consumer     string
	Size         int       // the bytes in Ref, Key, Headers, Properties and Body
	FailedAt     time.Time // when the letter was stored
	LastFailedAt time.Time
	Marked       bool // it is waiting for a retry, or in one
}

// CauseCommitted marks a message whose handler ended the transaction by itself (txidem.ErrTxControl), so that its record may exist
// with only part of the effect. A retry that finds the record keeps the letter, instead of deleting it as a duplicate.
const CauseCommitted txidem.Cause = "committed"

// Field is a header or a property.
type Field struct {
	Name  string
	Value []byte
}

// Fields are in order, and a name can repeat.
type Fields []Field

// Get returns the first value with exactly this name, or nil.
func (fs Fields) Get(name string) []byte {
	for _, f := range fs {
		if f.Name == name {
			return f.Value
		}
	}
	return nil
}

// flatten returns the stored form, in which names and values alternate.
func (fs Fields) flatten() [][]byte {
	flat := make([][]byte, 0, 2*len(fs))
	for _, f := range fs {
		flat = append(flat, []byte(f.Name), f.Value)
	}
	return flat
}

func unflatten(flat [][]byte) (fs Fields) {
	for i := 1; i < len(flat); i += 2 {
		fs = append(fs, Field{Name: string(flat[i-1]), Value: flat[i]})
	}
	return fs
}

// The columns of a letter are summaryColumns, followed by contentColumns or noContent.
const (
	summaryColumns = `id, consumer, source, ref, message_id, cause, error, attempts, size, failed_at, last_failed_at,
  retry_at IS NOT NULL, retry_starts`
	contentColumns = `key, headers, properties, body`
	noContent      = `NULL::bytea, NULL::bytea[], NULL::bytea[], NULL::bytea`
)

// scanLetter also returns how many retries have started since the letter was marked.
func scanLetter(row dbconn.Row) (l Letter, starts int, err error) {
	var ref []byte
	var headers, properties pgtype.FlatArray[[]byte]
	err = row.Scan(&l.ID, &l.Consumer, &l.Source, &ref, &l.MessageID, &l.Cause, &l.Error, &l.Attempts, &l.Size, &l.FailedAt,
		&l.LastFailedAt, &l.Marked, &starts, &l.Key, &headers, &properties, &l.Body)
	l.Ref, l.Headers, l.Properties = string(ref), unflatten(headers), unflatten(properties)
	return l, starts, err
}
