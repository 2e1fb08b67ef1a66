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

// Store is a txidem.ClaimingStore in Redis. Each method takes one round trip, and a second one where the server has yet to
// be told the method's script. It is safe for concurrent use.
//
// There is one key for each message. It says that the message was processed, or who has claimed it.
//
// When Redis is unreachable, read-only or full, or denies access, the error is marked with txidem.Unavailable.
type Store struct {
	client redis.UniversalClient
	cfg    Config
	claims sync.Map // from the ids of messages to the *claim that this Store has
}

var _ txidem.ClaimingStore = (*Store)(nil)

// New makes a Store over a client of one server, of a Cluster, or of servers that Sentinel watches. It sends nothing: see
// [Store.Check]. A *txidem.ConfigError says what it refuses of cfg. The client stays the caller's to close. With its option
// ContextTimeoutEnabled a call ends with its context; otherwise only with the client's own timeouts.
func New(client redis.UniversalClient, cfg *Config) (*Store, error) {
	if client == nil {
		return nil, errors.New("redisstore: the client is nil")
	}
	if _, ring := client.(*redis.Ring); ring {
		return nil, errors.New("redisstore: a Ring looks for records on another server while their own is away, and finds " +
			"none: use a ClusterClient")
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

// Seen reports whether the message was processed. While somebody has claimed it, it is txidem.ErrInFlight.
func (s *Store) Seen(ctx context.Context, id string) (bool, error) {
	found, err := s.run(ctx, lookScript, id)
	if err != nil || found == "" || found == processed {
		return found == processed, err
	}
	return false, s.inFlight(id)
}

// Remember records the message as processed, whoever has claimed it.
func (s *Store) Remember(ctx context.Context, id string) error {
	s.take(id)
	_, err := s.run(ctx, rememberScript, id, milliseconds(s.cfg.Retention))
	return err
}

// Forget removes the record of a processed message, so that the next delivery of it runs. While somebody has claimed the
// message it is txidem.ErrInFlight, and nothing is removed.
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
	return &txidem.InFlightError{ID: id, Consumer: s.cfg.Consumer, Cause: "it is claimed"}
}

// milliseconds rounds up, so that nothing becomes no time at all, which Redis refuses.
func milliseconds(d time.Duration) int64 { return (d + time.Millisecond - 1).Milliseconds() }
