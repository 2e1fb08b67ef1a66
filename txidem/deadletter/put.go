package deadletter

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/dbconn"
	"github.com/txidem/txidem-go/internal/msgid"
)

// ErrTooLarge means that a letter exceeds [Config.MaxSize].
var ErrTooLarge = errors.New("the letter is too large")

// putSQL rewrites a letter that exists, because only a transaction that writes waits for the synchronous standbys. An unknown
// message id matches any: a redelivery can be dead-lettered without an attempt.
const putSQL = `INSERT INTO %[1]s AS stored
  (consumer, source, message_id, cause, error, error_pattern, attempts, digest, size, ref, key, headers, properties, body)
VALUES (@consumer, @source,
  coalesce(nullif(@message_id, ''), (SELECT message_id FROM %[1]s WHERE digest = @digest LIMIT 1), ''),
  @cause, @error, @error_pattern, @attempts, @digest, @size, @ref, @key, @headers, @properties, @body)
ON CONFLICT (digest, message_id) DO UPDATE
SET cause = CASE WHEN excluded.cause = '` + string(CauseCommitted) + `' THEN excluded.cause ELSE stored.cause END`

// Put stores a letter. Ack the message only if it returns nil, which is after the commit and its synchronous replication.
//
// Put is idempotent: if the consumer has a letter with the same Source, Ref and content, that one stays. A letter with another Key,
// Headers, Properties or Body, or with a MessageID that the first lacks, is stored too, because a broker can reuse a Ref.
func (s *Store) Put(ctx context.Context, l Letter) error {
	if err := s.needConsumer(); err != nil {
		return err
	}
	args, err := s.putArgs(l)
	if err == nil {
		err = s.pool.Do(ctx, func(session dbconn.Session) error {
			return session.WriteReplicated(ctx, writing, func(q dbconn.Querier) error { return q.Run(ctx, s.sql(putSQL), args) })
		})
	}
	return s.explain("store the letter", err)
}

func (s *Store) putArgs(l Letter) (pgx.NamedArgs, error) {
	if err := validateSource(l.Source); err != nil {
		return nil, err
	}
	if l.Ref == "" {
		return nil, errors.New("its Ref is empty: set it to the message's position or id at the source")
	}
	headers, properties := l.Headers.flatten(), l.Properties.flatten()
	content := [][]byte{[]byte(l.Ref), l.Key, l.Body}
	size := 0
	for _, part := range slices.Concat(content, headers, properties) {
		size += len(part)
	}
	if size > s.cfg.MaxSize {
		return nil, fmt.Errorf("%w: it has %d bytes, and Config.MaxSize is %d: raise that limit, or remove the message at the "+
			"broker and restart the consumer", ErrTooLarge, size, s.cfg.MaxSize)
	}
	return pgx.NamedArgs{
		"consumer": s.cfg.Consumer, "source": l.Source, "message_id": storable(l.MessageID, maxName),
		"cause": storable(string(l.Cause), maxName), "error": storable(l.Error, maxError), "error_pattern": pattern(l.Error),
		"attempts": min(max(l.Attempts, 0), math.MaxInt32/2),
		"digest":   digest([][]byte{[]byte(s.cfg.Consumer), []byte(l.Source)}, content, headers, properties),
		"size":     size, "ref": []byte(l.Ref), "key": l.Key, "headers": headers, "properties": properties, "body": l.Body,
	}, nil
}

func validateSource(source string) error {
	if err := msgid.Validate(source, MaxSource); err != nil {
		return fmt.Errorf("the source %q %w", msgid.Truncate(source), err)
	}
	return nil
}

// digest prefixes each list and each part with its length, so that different inputs never have the same encoding.
func digest(lists ...[][]byte) []byte {
	hash := sha256.New()
	for _, parts := range lists {
		hash.Write(binary.AppendVarint(nil, int64(len(parts))))
		for _, part := range parts {
			length := int64(len(part))
			if part == nil {
				length = -1
			}
			hash.Write(binary.AppendVarint(nil, length))
			hash.Write(part)
		}
	}
	return hash.Sum(nil)
}
