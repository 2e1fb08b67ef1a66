package test

import (
	"testing"

	"github.com/txidem/txidem-go/integration/harness/rabbitserver"
	"github.com/txidem/txidem-go/integration/harness/testdb"
)

var shared rabbitserver.Shared

func TestMain(m *testing.M) { testdb.Main(m, testdb.Config{Finish: shared.Stop}) }
