package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	redisstore "github.com/txidem/txidem-go/contrib/redis"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/envelope"
)

// notInBabelQueue lists the entry points that need columns which BabelQueue's table lacks.
var notInBabelQueue = []string{"Lease", "WrapLease", "WrapClaim", "ProcessResult"}

// deliver stores data on the first run with a prefix and finds it on later runs. Every fact differs between the two, and none
// contains the prefix.
func (a app) deliver(ctx context.Context, prefix string) {
	if a.store == "redis" {
		a.deliverToRedis(ctx, prefix)
		return
	}
	g := a.guard()
	for name, enter := range entryPoints {
		if a.store != "babelqueue" || !slices.Contains(notInBabelQueue, name) {
			a.report(ctx, name, enter, delivery{g: g, id: prefix + " Ü' " + name})
		}
	}
	if a.store == "babelqueue" {
		return
	}
	_, outcome, err := g.Lease(ctx, prefix+"open", time.Hour)
	fact("open lease").is(outcome, err)

	sum := must(envelope.Decode([]byte(payment))).Fingerprint()
	outcome, err = g.Process(ctx, prefix+"sum", succeed, txidem.WithFingerprint(sum))
	_, mismatch := g.Process(ctx, prefix+"sum", succeed, txidem.WithFingerprint([]byte("other")))
	fact("fingerprint").is(outcome, err, mismatch)

	fact("result").is(txidem.ProcessResult(ctx, g, prefix+"result", newReceipt))
	response := request{key: prefix, caller: "alice", body: "{}"}.send(ctx, g, respond(http.StatusCreated, nil))
	fact("HTTP response").is(response.Code, fmt.Sprintf("%q %q", response.Header(), response.Body))
}

func (a app) deliverToRedis(ctx context.Context, prefix string) {
	client := redis.NewClient(&redis.Options{Addr: a.redis})
	for name, config := range map[fact]redisstore.Config{
		"default prefix": {Consumer: consumer},
		"custom prefix":  {Consumer: consumer, Prefix: "shop"},
	} {
		s := must(redisstore.New(client, &config))
		id := prefix + ":{Ü} done"
		(name + ", Seen").is(s.Seen(ctx, id))
		(name + ", Claim").is(s.Claim(ctx, id))
		check(s.Remember(ctx, id))
		(name + ", open claim").is(s.Claim(ctx, prefix+"open"))
	}
}

type receipt struct {
	Cents     int64
	Note      string `json:"memo"`
	Signature []byte
}

func newReceipt(context.Context, pgx.Tx) (receipt, error) {
	return receipt{Cents: 1<<53 + 1, Note: "<ü>", Signature: []byte{0, 255}}, nil
}
