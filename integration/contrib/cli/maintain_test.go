package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/txidem/txidem-go/migrations"
)

func TestMaintainWithBareMinutes(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		retention, now string
		code           int
	}{
		"on time":                 {"l=30m", "2024-01-08", 0},
		"on time for the longest": {"l=30m,other=7d", "2024-01-15", 0},
		"overdue":                 {"l=30m", "2024-01-11", 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db, pool := migrated(t, &migrations.Config{PartitionBy: migrations.Week})
			alter(t, pool, `CREATE TABLE today AS SELECT timestamptz '2024-01-01 12:00Z' AS noon`)
			cli := withClock(t, db, "now", `(TABLE public.today)`)
			line := "maintain --partition-by week --retention " + tc.retention
			cli.rejects(t, 0, line, "warning", "30mo", "30min", "first run")
			cli.ok(t, strings.Fields(line)...)

			alter(t, pool, `INSERT INTO txidem_messages SELECT 'id', 'l', noon, noon FROM today`,
				`UPDATE today SET noon = '`+tc.now+` 12:00Z'`)
			cli.rejects(t, tc.code, line, "30mo", "30min")
			assert.True(t, db.Holds(t, `SELECT to_regclass('txidem_messages_p20240122') IS NOT NULL`), "partitions are created")
			assert.Equal(t, tc.code != 0, db.Holds(t, `SELECT EXISTS (TABLE txidem_messages)`))
		})
	}
}

func TestMaintainReportsRevocations(t *testing.T) {
	t.Parallel()
	db, pool := migrated(t, &migrations.Config{PartitionBy: migrations.Month})
	cli := withClock(t, db, "now", `timestamptz '2024-01-15Z'`)
	cli.env = append(cli.env, "TXIDEM_PARTITION_BY=month", "TXIDEM_RETENTION=l=1d")
	cli.ok(t, "maintain")
	const partition = "txidem_messages_p20240101"
	alter(t, pool, `GRANT SELECT, DELETE ON `+partition+` TO PUBLIC`)
	assert.Equal(t, []any{map[string]any{"partition": partition, "grantee": "PUBLIC", "privileges": []any{"DELETE", "SELECT"}}},
		cli.object(t, 0, "maintain", "--dry-run")["revoked"])
	assert.Equal(t, partition+": DELETE, SELECT would be revoked from PUBLIC\n", cli.ok(t, "maintain", "--dry-run"))
	assert.Equal(t, partition+": DELETE, SELECT revoked from PUBLIC\n", cli.ok(t, "maintain"))
	assert.Equal(t, "nothing to do\n", cli.ok(t, "maintain"))
}
