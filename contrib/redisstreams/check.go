package redistx

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// check runs before the first message.
func (c *consumer) check(ctx context.Context) error {
	if err := c.cfg.validate(); err != nil {
		return err
	}
	for _, check := range []func(context.Context) error{c.checkGroup, c.checkCommands, c.checkDeadLetter, c.checkExpiry} {
		if err := check(ctx); err != nil {
			return err
		}
	}
	return c.checkServer(ctx)
}

var probeScript = redis.NewScript(`return redis.call(unpack(ARGV))`)

// probe runs a command where the adapter's scripts run: on the stream's master, whatever the client's routing options.
func (c *consumer) probe(ctx context.Context, command ...any) *redis.Cmd {
	return c.eval(ctx, probeScript, []string{c.cfg.Stream}, command...)
}

// probeBoth is probe with access to the dead-letter stream, if there is one.
func (c *consumer) probeBoth(ctx context.Context, command ...any) *redis.Cmd {
	return c.eval(ctx, probeScript, c.keys(), command...)
}

// keys returns the streams that the consumer uses, the source first.
func (c *consumer) keys() []string {
	if c.cfg.DeadLetterStore != nil {
		return []string{c.cfg.Stream}
	}
	return []string{c.cfg.Stream, c.cfg.DeadLetter}
}

// noID is an id that no entry can have, so a command with it changes no entry.
const noID = "0-0"

func (c *consumer) checkGroup(ctx context.Context) error {
	switch err := c.probe(ctx, "xpending", c.cfg.Stream, c.cfg.Group, "IDLE", 0, noID, noID, 1).Err(); {
	case replied(err, "NOGROUP"):
		return fmt.Errorf("redistx: stream %[1]s has no group %[2]s: create it with XGROUP CREATE %[1]s %[2]s 0 MKSTREAM",
			c.cfg.Stream, c.cfg.Group)
	case replied(err, "syntax error"):
		return fmt.Errorf("redistx: the server has no XPENDING IDLE: use Redis 6.2 or later: %w", err)
	case err != nil:
		return fmt.Errorf("redistx: check the groups of stream %s with xpending: %w", c.cfg.Stream, err)
	default:
		return nil
	}
}

// checkCommands finds a missing permission before an entry depends on it.
func (c *consumer) checkCommands(ctx context.Context) error {
	for _, command := range [][]any{
		{"xrange", c.cfg.Stream, noID, noID},
		{"xack", c.cfg.Stream, c.cfg.Group, noID},
		{"xclaim", c.cfg.Stream, c.cfg.Group, ownerWorker, 0, noID},
	} {
		switch err := c.probe(ctx, command...).Err(); {
		case denied(err):
			return fmt.Errorf("redistx: access to stream %s is denied: add +%s to the user's ACL: %w", c.cfg.Stream, command[0], err)
		case replied(err, "READONLY"):
			return fmt.Errorf("redistx: the server is a replica: connect to the master: %w", err)
		case err != nil:
			c.policy.Log(ctx, slog.LevelWarn, "permission not checked", slog.Any("command", command[0]), slog.Any("error", err))
		}
	}
	return nil
}

func (c *consumer) checkDeadLetter(ctx context.Context) error {
	if c.cfg.DeadLetterStore != nil {
		return nil
	}
	switch kind, err := c.probeBoth(ctx, "type", c.cfg.DeadLetter).Text(); {
	case replied(err, "CROSSSLOT"):
		return fmt.Errorf("redistx: DeadLetter %s is in another slot of the Cluster than %s: name both with the same {tag}",
			c.cfg.DeadLetter, c.cfg.Stream)
	case err != nil:
		return fmt.Errorf("redistx: read the type of the DeadLetter stream %s: %w", c.cfg.DeadLetter, err)
	case kind != "none" && kind != "stream":
		return fmt.Errorf("redistx: DeadLetter %s is a %s: name a stream, or an unused key", c.cfg.DeadLetter, kind)
	}
	// Redis checks permissions and memory before it rejects the id.
	if err := c.probeBoth(ctx, "xadd", c.cfg.DeadLetter, noID, "", "").Err(); !replied(err, "ID specified in XADD") {
		c.policy.Log(ctx, slog.LevelWarn, "dead letters cannot be stored with xadd; their entries will stay pending", slog.Any("error", err))
	}
	return nil
}

func (c *consumer) checkExpiry(ctx context.Context) error {
	for _, key := range slices.Backward(c.keys()) {
		switch ttl, err := c.probeBoth(ctx, "pttl", key).Int64(); {
		case err != nil:
			c.policy.Log(ctx, slog.LevelWarn, "pttl failed: make sure that neither stream expires", slog.Any("error", err))
			return nil
		case ttl >= 0 && key == c.cfg.DeadLetter:
			return fmt.Errorf("redistx: DeadLetter %s expires, which deletes even its newest dead letters: PERSIST the key", key)
		case ttl >= 0:
			c.policy.Log(ctx, slog.LevelWarn, "the stream expires, which deletes its unprocessed entries: PERSIST the key")
		}
	}
	return nil
}

// checkServer comes last, because a server that is still loading its data reports false settings.
func (c *consumer) checkServer(ctx context.Context) error {
	info, err := c.probe(ctx, "info").Text()
	_, rest, found := strings.Cut(info, "\nmaxmemory_policy:")
	switch policy, _, _ := strings.Cut(rest, "\r"); {
	case !found:
		c.policy.Log(ctx, slog.LevelWarn, "INFO does not show the server's settings: make sure that maxmemory-policy is "+
			"noeviction and that data is persisted", slog.Any("error", err))
	case strings.HasPrefix(policy, "allkeys-"):
		return fmt.Errorf("redistx: the server drops whole streams when its memory is full (maxmemory-policy %s): set noeviction",
			policy)
	case strings.Contains(info, "\naof_enabled:0"):
		c.policy.Log(ctx, slog.LevelWarn, "the server loses messages when it is killed: set appendonly to yes")
	}
	return nil
}
