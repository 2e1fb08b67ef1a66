package migrations

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/internal/sqlgen"
)

// The dead-letter table is shared by all record tables of its schema, so no version table lists its step. The step counts as
// applied if the table exists, and only for a Config with DeadLetters.
const (
	deadLetterVersion = 5
	deadLetterFile    = "deadletters/0005_dead_letters.up.sql"
)

func (c Config) hasDeadLetters(ctx context.Context, tx pgx.Tx) (exists bool, err error) {
	err = tx.QueryRow(ctx, tableExists, c.Schema, sqlgen.DeadLetterTable).Scan(&exists)
	return exists, c.explain("checking for the dead-letter table", err)
}

// countDeadLetters takes the version from the version table, and adds the dead-letter step if it is applied.
func (c Config) countDeadLetters(ctx context.Context, tx pgx.Tx, listed int) (int, error) {
	if !c.DeadLetters || listed != deadLetterVersion-1 {
		return listed, nil
	}
	exists, err := c.hasDeadLetters(ctx, tx)
	if exists {
		return deadLetterVersion, err
	}
	return listed, err
}

// changeDeadLetters runs the step's up or down text, unless a migration of another record table has made the same change.
func (c Config) changeDeadLetters(ctx context.Context, tx pgx.Tx, m Migration, text string) error {
	shared := c
	shared.Table = sqlgen.DeadLetterTable
	if err := shared.takeLock(ctx, tx); err != nil {
		return err
	}
	if exists, err := c.hasDeadLetters(ctx, tx); err != nil || exists == (text == m.Up) {
		return err
	}
	return shared.explain(m.describe(), c.change(ctx, tx, text))
}
