package redisstore_test

import (
	"context"
	"log"

	"github.com/redis/go-redis/v9"

	redisstore "github.com/txidem/txidem-go/contrib/redis"
	"github.com/txidem/txidem-go/txidem"
)

type Mail struct{ ID, To string }

func (m Mail) MessageID() string { return m.ID }

// send should pass the message id to the mail service as an idempotency key.
func send(context.Context, Mail) error { return nil }

// subscribe stands for your broker's client.
func subscribe(func(ctx context.Context, m Mail, deliveries int) txidem.Settlement) {}

func Example() {
	client := redis.NewUniversalClient(&redis.UniversalOptions{
		Addrs:                 []string{"localhost:6379"}, // or cluster nodes, or Sentinels with MasterName
		ContextTimeoutEnabled: true,                       // respect context deadlines
	})
	store, err := redisstore.New(client, &redisstore.Config{Consumer: "mailer"})
	if err != nil {
		log.Fatal(err)
	}
	if err := store.Check(context.Background()); err != nil { // reports eviction and missing persistence
		log.Fatal(err)
	}
	handle := txidem.WrapClaim(store, Mail.MessageID, send)
	subscribe(func(ctx context.Context, m Mail, deliveries int) txidem.Settlement {
		return txidem.Settle(handle(ctx, m), deliveries) // ack, retry after a delay, or dead-letter
	})
}
