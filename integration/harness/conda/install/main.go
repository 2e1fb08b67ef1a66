// Command install puts one conda-forge environment into the shared cache ahead of the tests, and prints its prefix.
//
//	go run ./integration/harness/conda/install redis-server=8.8
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/txidem/txidem-go/integration/harness/conda"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 2 {
		log.Fatal("usage: install package=version ...")
	}
	prefix, err := conda.Install(context.Background(), os.Args[1:]...)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(prefix)
}
