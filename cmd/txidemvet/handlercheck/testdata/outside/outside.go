// Package outside has handlers that call others while their transaction is open.
package outside

import (
	"bufio"
	"context"
	"net/http"
	"net/smtp"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/txidem"
)

func wrong(ctx context.Context, guard *txidem.Guard, gateway *http.Client) {
	_, _ = guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `INSERT INTO charges VALUES (1)`); err != nil {
			return err
		}
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://gateway.example", http.NoBody)
		if err != nil {
			return err
		}
		answer, err := gateway.Do(r) // want `hint: an HTTP call inside the transaction`
		if err != nil {
			return err
		}
		return answer.Body.Close()
	})
	_, _ = guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `INSERT INTO charges VALUES (1)`); err != nil {
			return err
		}
		return smtp.SendMail("localhost:25", nil, "shop", []string{"customer"}, nil) // want `hint: an email inside the transaction`
	})
}

func right(ctx context.Context, guard *txidem.Guard) error {
	_, err := guard.Process(ctx, "m", func(ctx context.Context, tx pgx.Tx) error {
		r, err := http.ReadResponse(bufio.NewReader(strings.NewReader("")), nil)
		if err != nil {
			return err
		}
		_, err = tx.Exec(ctx, `INSERT INTO answers VALUES ($1)`, r.StatusCode)
		return err
	})
	if err != nil {
		return err
	}
	_, err = http.Get("https://gateway.example") // after the commit
	return err
}
