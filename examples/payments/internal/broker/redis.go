package broker

import (
	"context"
	"os"
	"time"

	"github.com/redis/go-redis/v9"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/examples/payments/payment"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

// The one consumer group of every stream, and the field of an entry that has the message.
const (
	redisGroup = "ledger"
	redisField = "data"
)

func consumeRedis(ctx context.Context, q Queue, store *deadletter.Store, handle payment.Handler) error {
	client := redis.NewClient(&redis.Options{Addr: q.Address})
	defer client.Close() //nolint:errcheck // what it had to say was answered
	return redistx.Consume(ctx, client, redistx.JSON(redisField, handle), &redistx.Config{
		Stream:          q.Name,
		Group:           redisGroup,
		DeadLetterStore: store,
		MinIdle:         2 * time.Second, // short, so that the message of a killed worker comes back soon
	})
}

// redisBroker is a redis-server of our own.
type redisBroker struct {
	folder string
	server *redisserver.Node
	client *redis.Client
}

func startRedis(ctx context.Context) (Broker, error) {
	b := &redisBroker{}
	return b, b.start(ctx)
}

func (b *redisBroker) start(ctx context.Context) (err error) {
	if b.folder, err = newFolder(); err != nil {
		return err
	}
	if b.server, err = redisserver.Launch(ctx, b.folder, "--appendonly", "yes"); err != nil {
		return withInstallHint(err, "redis-server")
	}
	b.client = redis.NewClient(&redis.Options{Addr: b.server.Addr()})
	return nil
}

func (b *redisBroker) Address() string { return b.client.Options().Addr }

func (b *redisBroker) Fill(ctx context.Context, queue string, bodies [][]byte) error {
	_, err := b.client.Pipelined(ctx, func(pipe redis.Pipeliner) error {
		pipe.XGroupCreateMkStream(ctx, queue, redisGroup, "0")
		for _, body := range bodies {
			pipe.XAdd(ctx, &redis.XAddArgs{Stream: queue, Values: []any{redisField, body}})
		}
		return nil
	})
	return err
}

// Left counts the entries that were not delivered yet, and those that were delivered and not acked.
func (b *redisBroker) Left(ctx context.Context, queue string) (int, error) {
	groups, err := b.client.XInfoGroups(ctx, queue).Result()
	if err != nil {
		return 0, err
	}
	later, err := b.client.XRange(ctx, queue, "("+groups[0].LastDeliveredID, "+").Result()
	return len(later) + int(groups[0].Pending), err
}

func (b *redisBroker) Stop() error {
	if b.server != nil {
		_ = b.client.Close() // the server is about to go
		b.server.Kill()
	}
	return os.RemoveAll(b.folder)
}
