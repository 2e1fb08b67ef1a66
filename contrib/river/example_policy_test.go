package rivertx_test

import (
	"log"
	"time"

	"github.com/riverqueue/river"

	rivertx "github.com/txidem/txidem-go/contrib/river"
	"github.com/txidem/txidem-go/txidem"
)

func ExampleWithPolicy() {
	var guard *txidem.Guard // from txidem.New
	var health txidem.Health
	worker, err := rivertx.WithPolicy(rivertx.Wrap(guard, Charge.MessageID, &ChargeWorker{}), &rivertx.Config{
		Backoff: txidem.Backoff{Max: 15 * time.Second},
		Health:  &health,
	})
	if err != nil {
		log.Fatal(err)
	}
	river.AddWorker(river.NewWorkers(), worker)
}
