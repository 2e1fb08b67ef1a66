package redisstore

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/txidem/txidem-go/txidem"
)

// Store implements [txidem.ClaimingStore] on Redis. It is safe for concurrent use.
//
// Each message has one key, which holds either a claim or the value "processed". Each operation on a message takes one round
// trip, or two if the server has not cached its script yet.
//
// When Redis is unreachable, read-only or full, or denies access, the error is marked with txidem.Unavailable.
type Store struct {
	client redis.UniversalClient
	cfg    Config
	claims sync.Map // from the ids of messages to the *claim that this Store has
}

var _ txidem.ClaimingStore = (*Store)(nil)

// New creates a Store from a standalone, Sentinel or cluster client; a Ring is rejected. It returns a [*txidem.ConfigError]
// if cfg is invalid. It does not contact the server; see [Store.Check].
//
// The caller remains responsible for closing client. Set its ContextTimeoutEnabled option so that calls respect context
// deadlines; otherwise only the client's own timeouts apply.
func New(client redis.UniversalClient, cfg *Config) (*Store, error) {
	if client == nil {
		return nil, errors.New("redisstore: the client is nil")
	}
	if _, ring := client.(*redis.Ring); ring {
		return nil, errors.New("redisstore: a Ring is not supported, because it misses records while a shard is unavailable: " +
			"use a ClusterClient")
	}
	c := Config{}
	if cfg != nil {
		c = *cfg
	}
	c = c.resolve()
	if err := c.validate(); err != nil {
		return nil, err
	}
	return &Store{client: client, cfg: c}, nil
}

// key is the message's own: the last colon ends the consumer, and the one before it the prefix, since neither of the escaped
// parts has any. Nor have they braces, by which a Cluster would put the messages of one tag on one server.
func (s *Store) key(id string) string {
	return s.cfg.Prefix + ":" + url.QueryEscape(s.cfg.Consumer) + ":" + url.QueryEscape(id)
}

// processed is the value of a key whose message was processed. Any other is a claim.
const processed = "processed"

// Each script is sent again by the client when the connection has broken, and does no harm the second time. They are
// scripts also where a command would do, since those go to a master whatever the client's options say of reads.
var (
	lookScript = redis.NewScript(`return redis.call('GET', KEYS[1])`)

	rememberScript = redis.NewScript(`
if redis.call('GET', KEYS[1]) ~= 'processed' then
  redis.call('SET', KEYS[1], 'processed', 'PX', ARGV[1])
end
return 'processed'`)

	forgetScript = redis.NewScript(`
local found = redis.call('GET', KEYS[1])
if found == 'processed' then
  redis.call('DEL', KEYS[1])
end
return found`)
)

// Seen reports whether the message was processed. It returns [txidem.ErrInFlight] while the message is claimed.
func (s *Store) Seen(ctx context.Context, id string) (bool, error) {
	found, err := s.run(ctx, lookScript, id)
	if err != nil || found == "" || found == processed {
		return found == processed, err
	}
	return false, s.inFlight(id)
}

// Remember records the message as processed, replacing any claim on it.
func (s *Store) Remember(ctx context.Context, id string) error {
	s.take(id)
	_, err := s.run(ctx, rememberScript, id, milliseconds(s.cfg.Retention))
	return err
}

// Forget removes a processed message's record, so that its next delivery runs the handler. If the message is claimed, Forget
// removes nothing and returns [txidem.ErrInFlight].
func (s *Store) Forget(ctx context.Context, id string) error {
	found, err := s.run(ctx, forgetScript, id)
	if err != nil || found == "" || found == processed {
		return err
	}
	return s.inFlight(id)
}

// run runs a script on the key of the message, and returns what it says was there: "" when that is nothing, as for an empty
// id, which is that of no message.
func (s *Store) run(ctx context.Context, script *redis.Script, id string, args ...any) (string, error) {
	if id == "" {
		return "", nil
	}
	key := s.key(id)
	found, err := script.Run(ctx, s.client, []string{key}, args...).Text()
	if errors.Is(err, redis.Nil) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("redisstore: consumer %q: %w", s.cfg.Consumer, markOutage(err, key))
	}
	return found, nil
}

// maxSafeKey is well below 1 MB, the lowest request limit that a server can have. Above its limit it closes the connection.
const maxSafeKey = 512 << 10

// markOutage marks err as txidem.Unavailable, unless the caller or this one key may have caused it.
func markOutage(err error, key string) error {
	if errors.Is(err, context.Canceled) || len(key) > maxSafeKey || strings.Contains(err.Error(), "WRONGTYPE") {
		return err
	}
	return txidem.Unavailable(err)
}

func (s *Store) inFlight(id string) error {
	return &txidem.InFlightError{ID: id, Consumer: s.cfg.Consumer, Cause: "it is claimed in Redis"}
}

// milliseconds rounds up, so that nothing becomes no time at all, which Redis refuses.
func milliseconds(d time.Duration) int64 { return (d + time.Millisecond - 1).Milliseconds() }
