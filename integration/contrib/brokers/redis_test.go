package brokers

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"

	redistx "github.com/txidem/txidem-go/contrib/redisstreams"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
	"github.com/txidem/txidem-go/txidem/deadletter"
)

func TestRedis(t *testing.T) { run(t, "redis", &redisBroker{}) }

const (
	redisStream = "charges"
	redisGroup  = "suite"
	redisAudit  = "audit" // the second group
	redisDead   = "charges:dead"
	redisField  = "data"
)

func consumeRedis(ctx context.Context, addr string, store *deadletter.Store, handle handler) error {
	client := redis.NewClient(&redis.Options{Addr: addr})
	defer client.Close() //nolint:errcheck // what it had to say was answered
	return redistx.Consume(ctx, client, redistx.JSON(redisField, handle), &redistx.Config{
		Stream: redisStream, Group: redisGroup, MinIdle: ackDeadline, Concurrency: workerConcurrency,
		DeadLetter: unlessStored(store, redisDead), DeadLetterStore: store,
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

// addDeadLetterQueue has nothing to create: the first dead letter creates the stream.
func (b *redisBroker) addDeadLetterQueue(context.Context) error { return nil }

func (b *redisBroker) addSubscriber(ctx context.Context) error {
	return b.client.XGroupCreate(ctx, redisStream, redisAudit, "$").Err()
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
	group := groups[slices.IndexFunc(groups, func(g redis.XInfoGroup) bool { return g.Name == redisGroup })]
	later, err := b.client.XRange(ctx, redisStream, "("+group.LastDeliveredID, "+").Result()
	return len(later) + int(group.Pending), err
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

func (b *redisBroker) subscribed(ctx context.Context) ([][]byte, error) {
	streams, err := b.client.XReadGroup(ctx, &redis.XReadGroupArgs{
		Group: redisAudit, Consumer: redisAudit, Streams: []string{redisStream, ">"}, Block: ackDeadline,
	}).Result()
	if err != nil {
		return nil, err
	}
	var bodies [][]byte
	for _, entry := range streams[0].Messages {
		body, _ := entry.Values[redisField].(string)
		bodies = append(bodies, []byte(body))
	}
	return bodies, nil
}
