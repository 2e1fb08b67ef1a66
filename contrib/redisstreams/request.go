package redistx

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/txidem/txidem-go/internal/consume"
)

// bounded gives up on a request after consume.BrokerTimeout. By default go-redis ignores the context once it has a connection.
func bounded[T any](ctx context.Context, request func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, consume.BrokerTimeout)
	defer cancel()
	var reply, none T
	done := make(chan error, 1)
	go func() {
		var err error
		reply, err = request(ctx)
		done <- err
	}()
	select {
	case err := <-done:
		return reply, err
	case <-ctx.Done():
		return none, fmt.Errorf("wait for a reply from Redis: %w", ctx.Err())
	}
}

// eval runs a script. In a cluster it reaches the master of the first key.
func (c *consumer) eval(ctx context.Context, script *redis.Script, keys []string, args ...any) *redis.Cmd {
	return redis.NewCmdResult(bounded(ctx, func(ctx context.Context) (any, error) {
		return script.Run(ctx, c.client, keys, args...).Result()
	}))
}

// observe returns the error of a request on the source stream, after ending the consumer if retrying cannot help.
func (c *consumer) observe(err error) error {
	if err == nil {
		return nil
	}
	now := time.Now()
	c.failure.Store(&now)
	if errors.Is(err, redis.ErrClosed) || denied(err) || replied(err, "NOGROUP", "WRONGTYPE", "unknown command") {
		c.abort(fmt.Errorf("redistx: consume group %s of stream %s: %w", c.cfg.Group, c.cfg.Stream, err))
	}
	return err
}

// failedRecently reports whether live workers may not have renewed their entries since an outage of Redis.
func (c *consumer) failedRecently() bool {
	last := c.failure.Load()
	return last != nil && time.Since(*last) < c.cfg.MinIdle
}

func denied(err error) bool {
	return replied(err, "NOPERM", "NOAUTH", "WRONGPASS", "ACL failure in script", "The user executing the script")
}

// replied reports whether err is a reply with one of these texts. In a script's error they need not come first.
func replied(err error, texts ...string) bool {
	var reply redis.Error
	return errors.As(err, &reply) && slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(reply.Error(), text) })
}
