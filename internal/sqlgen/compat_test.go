package sqlgen

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A user can upgrade the library without the CLI. These are the calls that the CLI made before Table had a Layout.
func TestEarlierCLIKeepsWorking(t *testing.T) {
	t.Parallel()
	const older = " < now() - make_interval(secs => (given.seconds)::int8)"
	require.Equal(t, "expires_at"+older, Table{BabelQueue: true}.Expired("given.seconds"))
	require.Equal(t, "coalesce(processed_at, (to_jsonb(record) ->> 'lease_until')::timestamptz)"+older,
		Table{BabelQueue: false}.Expired("given.seconds"))

	require.Equal(t, `"public"."txidem_messages_horizon"`, Qualify(DefaultSchema, HorizonTable(DefaultTable)))
	require.Equal(t, "txidem_messages_migrations", VersionTable(DefaultTable))
	require.Equal(t, int64(60), Seconds(time.Minute))
	const _ = PlainDates + PartitionEdges // the CLI builds a constant from PartitionEdges
}
