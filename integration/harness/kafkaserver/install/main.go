// Command install downloads the Apache Kafka that the tests run. It needs Maven and Java 17 or later.
package main

import (
	"log"

	"github.com/txidem/txidem-go/integration/harness/kafkaserver"
)

func main() {
	if err := kafkaserver.Install(); err != nil {
		log.Fatal(err)
	}
}
