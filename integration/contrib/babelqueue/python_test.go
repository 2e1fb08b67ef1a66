// Package babelqueue tests a Go consumer against a producer that uses BabelQueue's official Python package.
package babelqueue

import (
	"context"
	"encoding/json"
	"errors"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/txidem/txidem-go/integration/harness/need"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
	"github.com/txidem/txidem-go/integration/harness/release"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/txidem"
	"github.com/txidem/txidem-go/txidem/envelope"
)

const (
	payments   = 1000
	duplicates = 300
	workers    = 4

	queue      = "payments"
	processing = queue + ":processing"
)

func TestMain(m *testing.M) {
	testdb.Main(m, testdb.Config{Setup: testdb.Migrated(`CREATE TABLE charges (id text, account text, cents bigint)`)})
}

type payment struct {
	ID, Account string
	Cents       int64
}

func TestPythonProducer(t *testing.T) {
	t.Parallel()
	broker := redisserver.Start(t)
	sent := produce(t, "redis://"+broker.Addr())
	client, pool := broker.Client(), testdb.New(t).Pool(t)
	queued, err := client.LLen(t.Context(), queue).Result()
	require.NoError(t, err)

	var skipped atomic.Int64
	guard, err := txidem.New(pool, &txidem.Config{
		Consumer: "ledger", RequireID: true,
		Observer: func(_ context.Context, e txidem.DeliveryEvent) {
			if e.Outcome == txidem.Duplicate {
				skipped.Add(1)
			}
		},
	})
	require.NoError(t, err)
	var consumers errgroup.Group
	for range workers {
		consumers.Go(func() error { return drain(t.Context(), client, txidem.Wrap(guard, envelope.Envelope.ID, charge)) })
	}
	require.NoError(t, consumers.Wait())

	rows, err := pool.Query(t.Context(), `SELECT id, account, cents FROM charges ORDER BY cents`)
	require.NoError(t, err)
	charged, err := pgx.CollectRows(rows, pgx.RowToStructByPos[payment])
	require.NoError(t, err)
	t.Logf("Python sent %d messages for %d payments; Go made %d charges and skipped %d duplicates",
		queued, len(sent), len(charged), skipped.Load())
	require.Len(t, sent, payments)
	require.Equal(t, sent, charged)
	require.EqualValues(t, duplicates, skipped.Load())
	unacked, err := client.Exists(t.Context(), queue, processing).Result()
	require.NoError(t, err)
	require.Zero(t, unacked)
}

// produce runs the producer in a new virtual environment, and returns the distinct payments that it sent.
func produce(t *testing.T, url string) (sent []payment) {
	t.Helper()
	venv := t.TempDir()
	release.Output(t, exec.Command(need.Program(t, "python3", "python3-venv"), "-m", "venv", venv))
	python := filepath.Join(venv, "bin", "python")
	release.Output(t, exec.Command(python, "-m", "pip", "install", "--no-compile", "-r", "requirements.txt"))
	out := release.Output(t, exec.Command(python, "producer.py", url, strconv.Itoa(payments), strconv.Itoa(duplicates)))
	require.NoError(t, json.Unmarshal([]byte(out), &sent))
	return sent
}

// drain consumes until the queue is empty. As in BabelQueue's transport, a message stays in a second list until it is acked.
func drain(ctx context.Context, client *redis.Client, handle func(context.Context, envelope.Envelope) error) error {
	for {
		body, err := client.LMove(ctx, queue, processing, "LEFT", "RIGHT").Bytes()
		if errors.Is(err, redis.Nil) {
			return nil
		}
		if err != nil {
			return err
		}
		e, err := envelope.Decode(body)
		if err != nil {
			return err
		}
		if err := handle(ctx, e); err != nil {
			return err
		}
		if err := client.LRem(ctx, processing, 1, body).Err(); err != nil {
			return err
		}
	}
}

func charge(ctx context.Context, tx pgx.Tx, e envelope.Envelope) error {
	var p payment
	if err := json.Unmarshal(e.Data, &p); err != nil {
		return txidem.Permanent(err)
	}
	_, err := tx.Exec(ctx, `INSERT INTO charges VALUES ($1, $2, $3)`, e.ID(), p.Account, p.Cents)
	return err
}
