package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/aws/aws-lambda-go/events"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/txidem"
)

type charge struct {
	ID      string `json:"id"`
	Account string `json:"account"`
	Cents   int    `json:"cents"`
}

func book(ctx context.Context, tx pgx.Tx, c charge) error {
	_, err := tx.Exec(ctx, `INSERT INTO charges (account, cents) VALUES ($1, $2)`, c.Account, c.Cents)
	return err
}

func newChargeHandler(pool *pgxpool.Pool) (messageHandler, error) {
	guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger", RequireID: true})
	if err != nil {
		return nil, err
	}
	handle := txidem.Wrap(guard, func(c charge) string { return c.ID }, book)
	return func(ctx context.Context, msg events.SQSMessage) error {
		var c charge
		if err := json.Unmarshal([]byte(msg.Body), &c); err != nil {
			return txidem.Permanent(fmt.Errorf("decode the body as JSON: %w", err))
		}
		// An envelope decodes without an error, and EventBridge's even has an "id". Always check a field of your own.
		if c.Account == "" {
			return txidem.Permanent(errors.New("the charge has no account: check for an SNS or EventBridge envelope"))
		}
		return handle(ctx, c)
	}, nil
}
