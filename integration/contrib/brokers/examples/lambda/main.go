// Command lambda is an AWS Lambda function that books each charge from an SQS queue exactly once. It is an example to copy:
// replace charge.go with your own handler. The README lists the settings that it needs.
package main

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"time"

	"github.com/aws/aws-lambda-go/lambda"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/txidem/txidem-go/txidem"
)

func main() {
	b, err := newBatchHandler(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	lambda.Start(b.handleBatch)
}

// newBatchHandler does not connect, so a cold start succeeds during a database outage and can delay its messages.
func newBatchHandler(ctx context.Context) (*batchHandler, error) {
	for _, name := range []string{"DATABASE_URL", "QUEUE_URL", "DEAD_LETTER_URL"} {
		if os.Getenv(name) == "" {
			return nil, fmt.Errorf("%s is not set: add it to the function's environment variables", name)
		}
	}
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return nil, err
	}
	handle, err := newChargeHandler(pool)
	if err != nil {
		return nil, err
	}
	return &batchHandler{
		handle: handle, client: newClient(), queue: os.Getenv("QUEUE_URL"), deadLetters: os.Getenv("DEAD_LETTER_URL"),
		retry:  txidem.Backoff{Initial: 10 * time.Second, Max: 5 * time.Minute},
		outage: txidem.Backoff{Initial: time.Minute, Max: 30 * time.Minute},
		logger: slog.Default(),
	}, nil
}

// newClient uses the execution role's credentials, which Lambda puts into the environment.
func newClient() *sqs.Client {
	role := aws.Credentials{
		AccessKeyID:     os.Getenv("AWS_ACCESS_KEY_ID"),
		SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY"),
		SessionToken:    os.Getenv("AWS_SESSION_TOKEN"),
	}
	return sqs.New(sqs.Options{
		Region:      os.Getenv("AWS_REGION"),
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return role, nil }),
	})
}
