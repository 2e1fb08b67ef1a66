package schema

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
)

// A subscriber stops at the first change to a table that it lacks, so an upgrade must not publish one unasked.
func TestUpgradePublishesNoNewTable(t *testing.T) {
	t.Parallel()
	for scope, skipped := range map[string]bool{"ALL TABLES": true, "TABLE txidem_messages, txidem_messages_migrations": false} {
		w := fixture.New(t)
		reverted, err := migrations.DownFrom(t.Context(), w.Pool, nil, 4)
		require.NoError(t, err)
		w.Exec(`CREATE PUBLICATION changes FOR ` + scope)

		report, err := migrations.Apply(t.Context(), w.Pool, nil)
		require.NoError(t, err)
		require.Equal(t, skipped, report.Skipped != nil, "%s: %v", scope, report)
		require.Zero(t, w.Count(`SELECT count(*) FROM pg_publication_tables WHERE tablename LIKE '%horizon'`))

		w.Exec(reverted.Applied[0].Up)
		report, err = migrations.Apply(t.Context(), w.Pool, nil)
		require.NoError(t, err)
		require.Equal(t, 4, report.To)
	}
}
