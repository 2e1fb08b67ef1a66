package idempotency

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	goredis "github.com/redis/go-redis/v9"

	redisstore "github.com/txidem/txidem-go/contrib/redis"
	"github.com/txidem/txidem-go/integration/harness/pgserver"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// newStore makes an empty store of the kind that TXIDEM_STORE names.
var newStore func() Store

var stores atomic.Int64

func TestMain(m *testing.M) {
	open := map[string]func() (func() Store, func(), error){"guard": openGuard, "memory": openMemory, "redis": openRedis}
	var stop func()
	var err error
	if newStore, stop, err = open[os.Getenv("TXIDEM_STORE")](); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	stop()
	os.Exit(code)
}

func openMemory() (func() Store, func(), error) {
	return func() Store {
		s, err := txidem.NewMemoryStore(nil)
		if err != nil {
			panic(err)
		}
		return s
	}, func() {}, nil
}

// openGuard gives each store a consumer of its own in one table.
func openGuard() (func() Store, func(), error) {
	ctx := context.Background()
	server, err := pgserver.Start(ctx, pgserver.Options{})
	if err != nil {
		return nil, nil, err
	}
	pool, err := pgxpool.New(ctx, server.DSN())
	if err == nil {
		_, err = migrations.Apply(ctx, pool, nil)
	}
	return func() Store {
		g, err := txidem.New(pool, &txidem.Config{Consumer: fmt.Sprint("consumer ", stores.Add(1))})
		if err != nil {
			panic(err)
		}
		return g
	}, func() { pool.Close(); _ = server.Stop() }, err
}

// openRedis starts a server, and gives each store a consumer of its own on it.
func openRedis() (func() Store, func(), error) {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	address := free.Addr().(*net.TCPAddr)
	_ = free.Close()
	server := exec.Command("redis-server", "--bind", "127.0.0.1", "--port", fmt.Sprint(address.Port), "--save", "")
	if err := server.Start(); err != nil {
		return nil, nil, fmt.Errorf("install redis-server (Debian: apt-get install redis-server): %w", err)
	}
	client := goredis.NewClient(&goredis.Options{Addr: address.String()})
	stop := func() { _ = client.Close(); _ = server.Process.Kill(); _ = server.Wait() }
	for range 1000 {
		if err = client.Ping(context.Background()).Err(); err == nil {
			break
		}
		time.Sleep(5 * time.Millisecond)
	}
	return func() Store {
		s, err := redisstore.New(client, &redisstore.Config{Consumer: fmt.Sprint("consumer ", stores.Add(1))})
		if err != nil {
			panic(err)
		}
		return s
	}, stop, err
}
