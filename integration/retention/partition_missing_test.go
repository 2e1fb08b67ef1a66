package retention

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/fixture"
	"github.com/txidem/txidem-go/migrations"
	"github.com/txidem/txidem-go/txidem"
)

// Maintenance was down, so the last partition ended days ago. Only a message from before the first one is dead-lettered.
func TestMissingPartitionIsRedelivered(t *testing.T) {
	t.Parallel()
	w := fixture.New(t)
	cfg := newTable(w)
	cfg.Former, cfg.Retention = "", 30*oneDay
	w.Exec(`DO $$ DECLARE part regclass; BEGIN
		FOR part IN SELECT inhrelid FROM pg_inherits WHERE inhparent = 'partitions'::regclass
			ORDER BY inhrelid::regclass::text OFFSET 9
		LOOP EXECUTE format('DROP TABLE %s', part); END LOOP; END $$`)
	g := fixture.NewGuard(t, w.Pool, &cfg)
	for age, want := range map[time.Duration]txidem.Action{3 * oneDay: txidem.Redeliver, 20 * oneDay: txidem.Park} {
		for name, deliver := range fixture.EntryPoints {
			_, err := deliver(t.Context(), g, w.Pool, idAged(age))
			require.ErrorIs(t, err, txidem.ErrNoPartition, name)
			require.Equal(t, want.String(), txidem.Settle(err, 1).Action.String(), "%s, %s old", name, age)
		}
		_, _, err := g.Lease(t.Context(), idAged(age), time.Minute)
		require.Equal(t, want, txidem.Settle(err, 1).Action)
	}
	_, err := migrations.Maintain(t.Context(), w.Pool, &migrations.Config{Table: cfg.Table, PartitionBy: migrations.Day},
		migrations.MaintainOptions{})
	require.NoError(t, err)
	requireDelivery(t, txidem.Processed, g, idAged(3*oneDay))
}
