// Command preinstall puts the brokers into the shared cache, so that no test has to wait for a download. It needs micromamba,
// Maven with Java 17, and Python 3.11 with venv.
package main

import (
	"context"
	"errors"
	"log"
	"sync"

	"github.com/txidem/txidem-go/integration/harness/conda"
	"github.com/txidem/txidem-go/integration/harness/kafkaserver"
	"github.com/txidem/txidem-go/integration/harness/rabbitserver"
	"github.com/txidem/txidem-go/integration/harness/redisserver"
	"github.com/txidem/txidem-go/integration/harness/sqsserver"
)

func main() {
	ctx := context.Background()
	var downloads sync.WaitGroup
	var kafka, sqs error
	downloads.Go(func() { kafka = kafkaserver.Install() })
	downloads.Go(func() { _, sqs = sqsserver.Install(ctx) })
	_, rabbit := conda.Install(ctx, "rabbitmq-server="+rabbitserver.DefaultVersion)
	_, redis := conda.Install(ctx, redisserver.DefaultPackage)
	downloads.Wait()
	if err := errors.Join(kafka, sqs, rabbit, redis); err != nil {
		log.Fatal(err)
	}
}
