// Txidemvet is a static analyzer that reports mistakes in txidem handlers. Run it as "txidemvet ./..." or with go vet
// -vettool. The README describes each check.
package main

import (
	"golang.org/x/tools/go/analysis/singlechecker"

	"github.com/txidem/txidem-go/cmd/txidemvet/handlercheck"
)

func main() { singlechecker.Main(handlercheck.Analyzer) }
