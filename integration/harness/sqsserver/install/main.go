// Command install puts moto into the shared cache, so that no test has to wait for it.
package main

import (
	"context"
	"log"

	"github.com/txidem/txidem-go/integration/harness/sqsserver"
)

func main() {
	if _, err := sqsserver.Install(context.Background()); err != nil {
		log.Fatal(err)
	}
}
