package cli

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/txidem"
)

func TestImportOfBabelQueue(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	cli := on(l.db)
	cli.ok(t, "migrate", "up", "--babelqueue", "--table", "babelqueue_idempotency")
	_, err := l.pool.Exec(t.Context(), `INSERT INTO babelqueue_idempotency (message_id, created_at, expires_at) VALUES
		('live', now(), now() + interval '30 days'), ('for ever', now(), NULL),
		('gone', now() - interval '40 days', now() - interval '10 days')`)
	require.NoError(t, err)
	theirs := cli
	theirs.env = append(theirs.env, "TXIDEM_TABLE=babelqueue_idempotency")
	assert.Equal(t, "seen", theirs.object(t, 0, "seen", "--consumer", "ledger", "live")["verdict"])
	assert.Contains(t, theirs.ok(t, "stats"), "all")

	args := []string{"import", "--former", "babelqueue_idempotency", "--consumer", "ledger", "--retention", "ledger=30d"}
	assert.Equal(t, "2 live records in the former table\n", cli.ok(t, append(args, "--dry-run")...))
	assert.Empty(t, l.records(t))
	assert.Equal(t, "2 records copied, 0 left\n", cli.ok(t, args...))
	assert.Equal(t, []string{"for ever", "live"}, l.records(t))
	assert.False(t, l.process(t, "live"), "it is a duplicate now")

	assert.Contains(t, theirs.ok(t, "sweep"), "1 record removed")
	r := cli.run(t, "import", "--former", "babelqueue", "--consumer", "ledger", "--retention", "ledger=0")
	assert.Equal(t, 5, r.code)
	assert.Contains(t, r.errOut, `table "babelqueue" does not exist`)
}

func TestImportIntoPartitions(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	made := time.Now().Add(-365 * day).UnixMilli()
	id := fmt.Sprintf("%08x-%04x-7000-8000-000000000000", made>>16, made&0xffff) // a UUIDv7
	l.process(t, id)
	l.process(t, "without a time")
	cli := on(l.db)
	cli.env = append(cli.env, "TXIDEM_RETENTION=ledger=1000d", "TXIDEM_TABLE=parted", "TXIDEM_PARTITION_BY=month")
	cli.ok(t, "migrate", "up")
	cli.ok(t, "maintain")
	args := []string{"import", "--former", "txidem_messages", "--consumer", "ledger"}
	r := cli.run(t, args...)
	assert.Equal(t, 2, r.code)
	assert.Contains(t, r.errOut, "--id-time is required")
	answer := cli.object(t, 1, append(args, "--id-time", "uuidv7")...)
	assert.EqualValues(t, 1, answer["copied"])
	assert.EqualValues(t, 1, answer["left"])
	guard, err := txidem.New(l.pool, &txidem.Config{
		Consumer: "ledger", Table: "parted", Layout: txidem.LayoutPartitioned, MessageTime: txidem.TimeOfUUIDv7,
	})
	require.NoError(t, err)
	seen, err := guard.Seen(t.Context(), id)
	require.NoError(t, err)
	assert.True(t, seen)
}

func TestImportOfThePHPTable(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	alter(t, l.pool, `CREATE TABLE bq_idempotency (message_id varchar(255) PRIMARY KEY, state varchar(16) NOT NULL, expires_at bigint)`,
		`INSERT INTO bq_idempotency VALUES ('a', 'seen', NULL), ('b', 'seen', NULL), ('c', 'seen', NULL),
			('held', 'claimed', extract(epoch FROM now()) + 3600)`)
	cli := l.reading("")
	args := []string{"import", "--former", "bq_idempotency", "--retention", "ledger=30d"}
	assert.Equal(t, "3 live records in the former table\n", cli.ok(t, append(args, "--dry-run")...))
	for _, mode := range []string{"--dry-run", "--dry-run=false"} {
		answer := cli.object(t, 6, "forget", mode, "--former", "bq_idempotency", "c", "held", "unknown")
		assert.Equal(t, []any{"c"}, answer["forgotten"])
		assert.Equal(t, []any{"held"}, answer["in_flight"])
	}
	assert.Equal(t, result{code: 1, out: "2 records copied, 1 left\n"}, cli.run(t, args...))
	assert.False(t, l.process(t, "a"))
	l.process(t, "new")
	assert.Regexp(t, `ledger +3 +0.1 +1 +1 +1 +1 `, cli.ok(t, "stats"), "imported records are not recent")
	cli.rejects(t, 5, "migrate up --babelqueue --table bq_idempotency", "PHP store")
	cli.rejects(t, 5, "migrate down --babelqueue --table bq_idempotency --drop-records", "PHP store")
	for _, command := range []string{"doctor", "stats", "sweep"} {
		cli.fails(t, 5, []string{command, "--table", "bq_idempotency"}, "PHP store", "txidem import")
	}
}

func TestImportBetweenUnsupportedLayouts(t *testing.T) {
	t.Parallel()
	cli := newLedger(t).reading("")
	cli.ok(t, "migrate", "up", "--table", "plain")
	cli.ok(t, "migrate", "up", "--table", "bq", "--babelqueue")
	cli.ok(t, "migrate", "up", "--table", "parts", "--partition-by", "month")
	for _, tables := range []string{"--former plain", "--former parts", "--former bq --table parts --id-time ulid"} {
		cli.rejects(t, 3, "import --retention ledger=30d "+tables, "cannot import")
	}
}
