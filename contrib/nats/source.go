package natstx

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/txidem/txidem-go/internal/consume"
)

// watchInterval is how often a running consumer's settings are checked, also during a pause.
const watchInterval = 5 * time.Second

// source tracks the consumer at the server, where it can be updated, deleted or re-created at any time.
type source struct {
	api          *client
	policy       *consume.Consumer
	stream, name string
	consumer     jetstream.Consumer
	denied       func() error // reports a denied pull request or ack

	info    atomic.Pointer[jetstream.ConsumerInfo]
	checked chan time.Time // holds the start of the last successful check; empty while one runs

	failOnce sync.Once
	failed   chan struct{} // closed once failure is set
	failure  error
}

func newSource(api *client, policy *consume.Consumer, stream, name string) *source {
	names := regexp.QuoteMeta(stream + "." + name)
	pullOrAck := regexp.MustCompile(`\.MSG\.NEXT\.` + names + `"|"\$JS\.ACK\.([^.]+\.[^.]+\.)?` + names + `\.`)
	s := &source{
		api: api, policy: policy, stream: stream, name: name, denied: api.denials(pullOrAck.MatchString),
		checked: make(chan time.Time, 1), failed: make(chan struct{}),
	}
	s.checked <- time.Time{}
	return s
}

// open checks the consumer and completes the policy from its settings.
func (s *source) open(ctx context.Context) (err error) {
	if s.consumer, err = s.lookUp(ctx); err != nil {
		return s.wrap(err)
	}
	info := s.consumer.CachedInfo()
	s.info.Store(info)
	s.policy.AckDeadline = info.Config.AckWait
	if s.policy.GiveUpAfter == consume.Never && info.Config.MaxDeliver > 0 {
		s.policy.GiveUpAfter = info.Config.MaxDeliver - 1
	}
	if err := cmp.Or(checkConsumer(info.Config, s.policy.GiveUpAfter), checkCapacity(ctx, info.Config, s.policy)); err != nil {
		return s.wrap(err)
	}
	return nil
}

// checkStream warns about the stream's limits. It returns the stream's settings, or nil if they cannot be read.
func (s *source) checkStream(ctx context.Context) *jetstream.StreamConfig {
	stream, err := s.api.stream(ctx, s.stream)
	if err != nil {
		warn(ctx, s.policy, "source stream not checked", err)
		return nil
	}
	settings := &stream.CachedInfo().Config
	if settings.MaxAge > 0 || evicts(settings) {
		s.policy.Log(ctx, slog.LevelWarn, "the source stream's limits also delete messages that are unread or waiting for a retry")
	}
	return settings
}

// lookUp returns a new handle, because Consumer.Info is not safe for concurrent use.
func (s *source) lookUp(ctx context.Context) (jetstream.Consumer, error) {
	return request(ctx, s.api, "CONSUMER.INFO."+s.stream+"."+s.name, func(ctx context.Context) (jetstream.Consumer, error) {
		return s.api.js.Consumer(ctx, s.stream, s.name)
	})
}

// watch returns the error that makes the source unusable, or nil when ctx ends.
func (s *source) watch(ctx context.Context) error {
	for s.usable() {
		select {
		case <-ctx.Done():
			return nil
		case <-s.failed:
		case <-time.After(watchInterval):
			if err := s.refresh(ctx, watchInterval); err != nil && ctx.Err() == nil {
				warn(ctx, s.policy, "consumer check failed", err)
			}
		}
	}
	return s.failure
}

// refresh checks the consumer, unless a successful check started within maxAge. Concurrent callers share one request.
func (s *source) refresh(ctx context.Context, maxAge time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, consume.BrokerTimeout)
	defer cancel()
	oldest := time.Now().Add(-maxAge)
	var checked time.Time
	select {
	case checked = <-s.checked:
		defer func() { s.checked <- checked }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if checked.After(oldest) {
		return nil
	}
	start := time.Now()
	if err := s.reload(ctx); err != nil {
		return err
	}
	checked = start
	return nil
}

func (s *source) reload(ctx context.Context) error {
	consumer, err := s.lookUp(ctx)
	if err != nil {
		if errors.Is(err, jetstream.ErrConsumerNotFound) || errors.Is(err, jetstream.ErrStreamNotFound) ||
			errors.Is(err, jetstream.ErrNotPullConsumer) || errors.Is(err, nats.ErrPermissionViolation) {
			s.fail(err)
		}
		return err
	}
	info := consumer.CachedInfo()
	if previous := s.info.Swap(info); !previous.Created.Equal(info.Created) {
		s.policy.Log(ctx, slog.LevelWarn, "consumer re-created or recovered by the server", slog.Time("created", info.Created))
	}
	if err := checkConsumer(info.Config, s.policy.GiveUpAfter); err != nil {
		s.fail(err)
		return err
	}
	return nil
}

// usable reports whether fetching can continue. It makes no request.
func (s *source) usable() bool {
	if conn := s.api.js.Conn(); conn.IsClosed() {
		s.fail(errors.Join(nats.ErrConnectionClosed, conn.LastError()))
	} else if err := s.denied(); err != nil {
		s.fail(err)
	}
	select {
	case <-s.failed:
		return false
	default:
		return true
	}
}

func (s *source) fail(err error) {
	s.failOnce.Do(func() {
		s.failure = s.wrap(err)
		close(s.failed)
	})
}

func (s *source) wrap(err error) error {
	return fmt.Errorf("natstx: consumer %s %s: %w", s.stream, s.name, err)
}
