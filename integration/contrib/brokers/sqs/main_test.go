package test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/integration/harness/sqsserver"
	"github.com/txidem/txidem-go/integration/harness/testdb"
	"github.com/txidem/txidem-go/migrations"
)

func TestMain(m *testing.M) {
	testdb.Main(m, testdb.Config{Finish: sqsserver.StopShared, Setup: func(ctx context.Context, conn *pgx.Conn) error {
		_, err := migrations.Apply(ctx, conn, nil)
		return err
	}})
}
