package core

import (
	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/integration/harness/fixture"
)

var _ pgx.BatchTracer = (*fixture.ErrorTracer)(nil)
