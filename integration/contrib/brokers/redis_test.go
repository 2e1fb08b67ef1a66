package brokers

import (
	"context"
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
)

func TestRedis(t *testing.T) { run(t, "redis", &redisBroker{}) }

const (
	redisStream = "charges"
	redisGroup  = "suite"
	redisDead   = "charges:dead"
	redisField  = "data"
)

func consumeRedis(ctx context.Context, addr string, handle func(context.Context, message) error) error {
	client := redis.NewClient(&redis.Options{Addr: addr})
	defer client.Close() //nolint:errcheck // what it had to say was answered
	return redistx.Consume(ctx, client, redistx.JSON(redisField, handle), &redistx.Config{
		Stream: redisStream, Group: redisGroup, DeadLetter: redisDead, MinIdle: ackDeadline, Concurrency: workerConcurrency,
	})
}

type redisBroker struct {
	server *redisserver.Server
	client *redis.Client
}

func (b *redisBroker) start(t *testing.T) {
	t.Helper()
	if b.server != nil {
		b.server.Restart()
		return
	}
	b.server = redisserver.Start(t)
	b.client = b.server.Client()
	if err := b.client.XGroupCreateMkStream(t.Context(), redisStream, redisGroup, "0").Err(); err != nil {
		t.Fatal(err)
	}
}

func (b *redisBroker) kill() { b.server.Kill() }

func (b *redisBroker) address() string { return b.server.Addr() }

func (b *redisBroker) publish(ctx context.Context, bodies [][]byte) error {
	_, err := b.client.Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for _, body := range bodies {
			pipe.XAdd(ctx, &redis.XAddArgs{Stream: redisStream, Values: []any{redisField, body}})
		}
		return nil
	})
	return err
}

// left counts the entries after the last one delivered, and those delivered and not acked.
func (b *redisBroker) left(ctx context.Context) (int, error) {
	groups, err := b.client.XInfoGroups(ctx, redisStream).Result()
	if err != nil {
		return 0, err
	}
	later, err := b.client.XRange(ctx, redisStream, "("+groups[0].LastDeliveredID, "+").Result()
	return len(later) + int(groups[0].Pending), err
}

func (b *redisBroker) parked(ctx context.Context) ([][]byte, error) {
	letters, err := b.client.XRange(ctx, redisDead, "-", "+").Result()
	if err != nil {
		return nil, err
	}
	var bodies [][]byte
	parked := map[any]bool{}
	for _, letter := range letters {
		id := letter.Values[redistx.FieldID]
		if parked[id] {
			return nil, fmt.Errorf("message %s was parked twice", id)
		}
		parked[id] = true
		body, _ := letter.Values[redisField].(string)
		bodies = append(bodies, []byte(body))
	}
	return bodies, nil
}
