package natstx

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/txidem/txidem-go/internal/consume"
)

const (
	// minAckWait leaves a busy machine enough time to extend a message.
	minAckWait = 500 * time.Millisecond

	// minLetterAge is the shortest retention in which an operator can be expected to see a dead letter.
	minLetterAge = time.Hour
)

// checkConsumer rejects settings that lose messages or prevent their delivery.
func checkConsumer(s jetstream.ConsumerConfig, giveUpAfter int) error {
	switch {
	case s.AckPolicy != jetstream.AckExplicitPolicy:
		return fmt.Errorf("AckPolicy %s loses the messages of a worker that crashes: set AckExplicitPolicy", s.AckPolicy)
	case s.HeadersOnly:
		return errors.New("HeadersOnly would store dead letters without their body: turn it off")
	case s.AckWait < minAckWait:
		return fmt.Errorf("AckWait %s is too short to keep a message alive: set at least %s; 30s is usual", s.AckWait, minAckWait)
	case len(s.BackOff) > 0:
		return errors.New("BackOff distorts the retry delays: remove it and set Config.Backoff")
	case s.MaxDeliver > 0 && s.MaxDeliver <= max(giveUpAfter, 1):
		return fmt.Errorf("MaxDeliver %d drops a message before it is dead-lettered: set -1, or at least 2 and more than "+
			"GiveUpAfter", s.MaxDeliver)
	case s.MaxRequestExpires > 0 && s.MaxRequestExpires < pullWait:
		return fmt.Errorf("MaxRequestExpires %s rejects every pull request: set at least %s", s.MaxRequestExpires, pullWait)
	case s.PriorityPolicy != jetstream.PriorityPolicyNone:
		return errors.New("PriorityGroups are not supported: use a consumer without a PriorityPolicy")
	default:
		return nil
	}
}

// checkCapacity runs only at start, so that an operator can throttle a running consumer.
func checkCapacity(ctx context.Context, s jetstream.ConsumerConfig, policy *consume.Consumer) error {
	if s.MaxAckPending > 0 && s.MaxAckPending < policy.Concurrency {
		return fmt.Errorf("MaxAckPending %d is less than Concurrency (%d): raise it; 1000 is usual",
			s.MaxAckPending, policy.Concurrency)
	}
	if s.MaxAckPending > 0 && s.MaxAckPending < consume.MaxSuspects {
		policy.Log(ctx, slog.LevelWarn, "MaxAckPending is low; a short run of misuse or schema errors can pause the consumer",
			slog.Int("max_ack_pending", s.MaxAckPending), slog.Int("recommended", consume.MaxSuspects))
	}
	return nil
}

// checkKeeps rejects a dead-letter stream that refuses or deletes letters.
func checkKeeps(s *jetstream.StreamConfig) error {
	switch {
	case s.Sealed:
		return errors.New("it is Sealed and accepts no messages: use another stream")
	case s.AllowMsgCounter:
		return errors.New("AllowMsgCounter accepts only counters: use another stream")
	case s.NoAck:
		return errors.New("NoAck never confirms a dead letter: turn it off")
	case s.MaxMsgsPerSubject > 0 && !s.DiscardNewPerSubject:
		return fmt.Errorf("MaxMsgsPerSubject %d deletes older dead letters: remove it, or set DiscardNew and DiscardNewPerSubject",
			s.MaxMsgsPerSubject)
	case evicts(s):
		return errors.New("DiscardOld deletes dead letters at MaxMsgs or MaxBytes: set DiscardNew")
	case s.MaxAge > 0 && s.MaxAge < minLetterAge:
		return fmt.Errorf("MaxAge %s deletes dead letters before anyone sees them: remove it, or set at least %s",
			s.MaxAge, minLetterAge)
	default:
		return nil
	}
}

// evicts reports whether a stream deletes messages to make room for new ones.
func evicts(s *jetstream.StreamConfig) bool {
	return s.Discard == jetstream.DiscardOld && (s.MaxMsgs > 0 || s.MaxBytes > 0) ||
		s.MaxMsgsPerSubject > 0 && !s.DiscardNewPerSubject
}

// checkAgainstSource rejects a dead-letter stream that is less durable than the source, or accepts only smaller messages.
func checkAgainstSource(dead, source *jetstream.StreamConfig, maxPayload int64) error {
	largest := maxPayload
	if source.MaxMsgSize > 0 {
		largest = min(largest, int64(source.MaxMsgSize))
	}
	switch {
	case dead.MaxMsgSize > 0 && int64(dead.MaxMsgSize) < largest:
		return fmt.Errorf("MaxMsgSize %d is less than the %d bytes that the source accepts: remove or raise it",
			dead.MaxMsgSize, largest)
	case source.Storage == jetstream.MemoryStorage:
		return nil
	case dead.Storage == jetstream.MemoryStorage:
		return errors.New("MemoryStorage loses dead letters in a restart: use FileStorage")
	case dead.PersistMode == jetstream.AsyncPersistMode && source.PersistMode != jetstream.AsyncPersistMode:
		return errors.New("AsyncPersistMode loses confirmed dead letters in a crash: use the default PersistMode")
	default:
		return nil
	}
}
