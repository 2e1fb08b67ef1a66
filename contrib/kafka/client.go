package kafkatx

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// fetchMaxWait is short because a partition whose buffer has drained cannot join a fetch that is waiting for idle ones.
	fetchMaxWait = 100 * time.Millisecond

	// leaveTimeout bounds leaving the group. After that the broker removes the member when its session expires.
	leaveTimeout = 5 * time.Second
)

// connect returns a client that has passed the start-up checks. Work on its partitions ends with ctx.
func (c *consumer) connect(ctx context.Context, opts []kgo.Opt) (*kgo.Client, error) {
	defaults := []kgo.Opt{
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(fetchMaxWait),
		kgo.WithLogger(clientLogger{c.policy.Logger}),
	}
	client, err := kgo.NewClient(slices.Concat(defaults, opts, c.groupOptions(ctx), c.producerOptions())...)
	if err != nil {
		return nil, fmt.Errorf("kafkatx: create a client from opts, which must not include kgo.TransactionalID: %w", err)
	}
	if err := c.check(ctx, client); err != nil {
		c.disconnect(ctx, client)
		return nil, cmp.Or(c.failed(), err)
	}
	return client, nil
}

// disconnect commits, leaves the group and closes the client. Close takes no context, so if the broker does not respond it
// finishes in the background.
func (c *consumer) disconnect(ctx context.Context, client *kgo.Client) {
	last := c.partitions()
	c.commit(ctx, client, last)
	c.release(last)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
	defer cancel()
	if err := client.LeaveGroupContext(ctx); err != nil {
		c.warn(ctx, "group not left; its partitions move after the session timeout", slog.Any("error", err))
	}
	go func() {
		defer cancel()
		client.Close()
	}()
	<-ctx.Done()
}

func (c *consumer) warn(ctx context.Context, text string, attrs ...slog.Attr) {
	c.policy.Log(ctx, slog.LevelWarn, text, attrs...)
}

// clientLogger passes on the errors that the client retries without returning them.
type clientLogger struct{ logger *slog.Logger }

func (clientLogger) Level() kgo.LogLevel { return kgo.LogLevelWarn }

func (l clientLogger) Log(_ kgo.LogLevel, text string, keyvals ...any) {
	l.logger.Warn("kafkatx: client: "+text, keyvals...)
}
