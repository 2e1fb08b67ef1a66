package sqstx_test

import (
	"context"
	"log"
	"os"
	"os/signal"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	sqstx "github.com/txidem/txidem-go/contrib/sqs"
	"github.com/txidem/txidem-go/txidem"
)

type Charge struct {
	ID      string `json:"id"`
	Account string `json:"account"`
	Cents   int    `json:"cents"`
}

func (c Charge) MessageID() string { return c.ID }

func charge(ctx context.Context, tx pgx.Tx, c Charge) error {
	_, err := tx.Exec(ctx, `INSERT INTO charges (account, cents) VALUES ($1, $2)`, c.Account, c.Cents)
	return err
}

// newClient reads three environment variables. For other credential sources, use sqs.NewFromConfig with
// config.LoadDefaultConfig.
func newClient() *sqs.Client {
	return sqs.New(sqs.Options{
		Region: os.Getenv("AWS_REGION"),
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{
				AccessKeyID: os.Getenv("AWS_ACCESS_KEY_ID"), SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY"),
			}, nil
		}),
	})
}

func Example() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	pool, err := pgxpool.New(ctx, "postgres://localhost/shop")
	if err != nil {
		log.Fatal(err)
	}
	guard, err := txidem.New(pool, &txidem.Config{Consumer: "ledger", RequireID: true})
	if err != nil {
		log.Fatal(err)
	}
	client, queueURL := newClient(), os.Getenv("QUEUE_URL")

	handle := txidem.Wrap(guard, Charge.MessageID, charge)
	err = sqstx.Consume(ctx, client, queueURL, sqstx.JSON(handle), nil)
	if err != nil {
		log.Fatal(err)
	}
}
