package cli

import (
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/testdb"
)

// calls are all commands that use a database, in their shortest form.
var calls = [][]string{
	{"migrate", "up"},
	{"migrate", "down"},
	{"migrate", "status"},
	{"maintain", "--partition-by", "day", "--retention", "ledger=1d"},
	{"sweep", "--retention", "ledger=1d"},
	{"stats"},
	{"seen", "--consumer", "ledger", "id"},
	{"replay-check", "--consumer", "ledger", "id"},
	{"forget", "--consumer", "ledger", "id"},
	{"import", "--consumer", "ledger", "--former", "former", "--retention", "ledger=0"},
	{"dead", "list"},
}

// password has what a URL and a key=value pair treat specially.
const password = `s3cr et'%/:@?#`

// TestNoConnection gives each command databases that cannot be reached or read, and looks for the password.
func TestNoConnection(t *testing.T) {
	t.Parallel()
	config, err := pgx.ParseConfig(testdb.New(t).DSN())
	require.NoError(t, err)
	good := url.URL{Scheme: "postgres", User: url.UserPassword("nobody", password), Host: "127.0.0.1:1", Path: "/shop"}
	elsewhere := good
	elsewhere.Host = config.Host
	for name, test := range map[string]struct {
		dsn  string
		code int
	}{
		"nobody listens":    {good.String(), 4},
		"key=value":         {`host=127.0.0.1 port=1 user=nobody password='s3cr et\'%/:@?#'`, 4},
		"in the query":      {"postgres://nobody@127.0.0.1:1/shop?password=" + url.QueryEscape(password), 4},
		"not escaped":       {"postgres://nobody:" + password + "@127.0.0.1:1/shop", 2},
		"broken quotes":     {`host=127.0.0.1 password='s3cr et`, 2},
		"unknown ssl mode":  {good.String() + "?sslmode=s3cr", 2},
		"spaces around =":   {`host=127.0.0.1 port=x password = 's3cr et'`, 2},
		"certificate":       {good.String() + "?sslmode=verify-full&sslrootcert=/nowhere", 2},
		"user without one":  {"postgres://127.0.0.1:1/shop", 4},
		"nothing but a key": {"s3cr", 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cli, _ := decoy(t)
			for _, args := range calls {
				for _, variable := range []string{"TXIDEM_DSN=", "DATABASE_URL="} {
					r := call{env: append([]string{variable + test.dsn}, cli.env...)}.run(t, args...)
					assert.Equal(t, test.code, r.code, "%v: %s", args, r.errOut)
					assert.Empty(t, r.out, "%v", args)
					assert.Equal(t, 1, strings.Count(r.errOut, "\n"), "%v: %s", args, r.errOut)
					assert.NotContains(t, r.errOut, "s3cr", "%v", args)
				}
				r := cli.run(t, append([]string{"--dsn", test.dsn}, args...)...)
				assert.Equal(t, test.code, r.code, "%v: %s", args, r.errOut)
				assert.NotContains(t, r.out+r.errOut, "s3cr", "%v", args)
			}
		})
	}
}

func TestRefusedPassword(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	u, err := url.Parse(db.DSN())
	require.NoError(t, err)
	u.User = url.UserPassword("nobody", password)
	r := call{env: []string{"TXIDEM_DSN=" + u.String()}}.run(t, "stats")
	assert.Equal(t, 4, r.code, r.errOut)
	assert.Contains(t, r.errOut, "nobody")
	assert.NotContains(t, r.errOut, "s3cr")
}

// TestMisplacedPassword has connection strings where none belongs.
func TestMisplacedPassword(t *testing.T) {
	t.Parallel()
	cli, _ := decoy(t)
	const dsn = "postgres://nobody:s3cret@127.0.0.1:1/shop"
	for _, args := range [][]string{
		{dsn},
		{"migrate", dsn},
		{"doctor", dsn},
		{"stats", dsn},
		{"stats", "-dsn=" + dsn},
		{"stats", "-dsn", dsn},
		{"migrate", "host=127.0.0.1 password=s3cret"},
		{"doctor", "--watch", "1h", "--dsn", "postgres://nobody:s3cret x@127.0.0.1:1/shop"},
	} {
		r := cli.run(t, args...)
		assert.Equal(t, 2, r.code, "%v: %s", args, r.errOut)
		assert.NotContains(t, r.out+r.errOut, "s3cret", "%v", args)
		t.Log(r.errOut)
	}
}

// TestNoTable looks for the table that is not there.
func TestNoTable(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	for _, args := range calls {
		if args[0] == "migrate" || args[0] == "dead" {
			continue
		}
		r := on(db).run(t, args...)
		assert.Equal(t, 5, r.code, "%v: %s", args, r.errOut)
		assert.Contains(t, r.errOut, `txidem_messages" `)
	}
}

// TestOtherTable names a table of the application's.
func TestOtherTable(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	alter(t, db.Pool(t), `CREATE TABLE charges (account text, cents int)`)
	for _, command := range []string{"doctor", "stats"} {
		r := on(db).run(t, command, "--table", "charges")
		assert.Equal(t, 5, r.code, r.errOut)
		assert.Empty(t, r.out)
		assert.Contains(t, r.errOut, `table "charges" in schema "public" is not a txidem record table`)
	}
}

func TestVersion(t *testing.T) {
	t.Parallel()
	assert.Regexp(t, `^txidem version \S+\n$`, call{}.ok(t, "--version"))
}

func TestUnknownConsumer(t *testing.T) {
	t.Parallel()
	l := newLedger(t)
	l.process(t, "id")
	for _, command := range []string{"seen", "replay-check", "forget"} {
		r := on(l.db).run(t, command, "--consumer", "leger", "id")
		assert.Equal(t, 5, r.code, "%s: %s", command, r.errOut)
		assert.Contains(t, r.errOut, `consumer "leger" has no record`)
	}
	for _, more := range [][]string{{}, {"--dry-run"}} {
		r := on(l.db).run(t, append([]string{
			"forget", "--consumer", "leger", "--processed-from", "2020-01-31T12:00:00Z", "--processed-to", "2120-01-31T12:00:00Z",
		}, more...)...)
		assert.Equal(t, 5, r.code, r.errOut)
		assert.Contains(t, r.errOut, `consumer "leger" has no record`)
		r = on(l.db).run(t, append([]string{"sweep", "--retention", "leger=30d"}, more...)...)
		assert.Equal(t, 5, r.code, r.errOut)
		assert.Contains(t, r.errOut, `has no records for leger: `)
	}
	assert.Equal(t, []string{"id"}, l.records(t))
}

func TestWrongCalls(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	on(db).ok(t, "migrate", "up")
	for _, line := range []string{
		"nope", "migrate nope", "stats --nope", "stats more", "stats --sample 0", "stats --sample NaN",
		"doctor more", "forget --consumer ledger --wait 0 id", "seen id", "seen --consumer ledger",
		"seen --consumer ledger --id-time x id", "seen --consumer ledger --made yesterday id", "forget --consumer ledger",
		"doctor more", "forget --consumer ledger --processed-from 2026-01-31T12:00:00Z",
		"forget --consumer ledger --processed-from x --processed-to y id",
		"sweep", "sweep --retention ledger", "sweep --retention ledger=-1d", "sweep --retention ledger=0", "maintain",
		"maintain --partition-by year", "import --consumer ledger",
		"import --consumer ledger --former x", "maintain --partition-by day", "migrate print --format x", "migrate print --after 9",
		"migrate print --format goose --down", "migrate print --dir /nowhere", "migrate up --partition-by day --babelqueue",
	} {
		r := on(db).run(t, strings.Fields(line)...)
		assert.Equal(t, 2, r.code, "%s: %s%s", line, r.out, r.errOut)
		assert.Equal(t, 1, strings.Count(r.errOut, "\n"), "%s: %s", line, r.errOut)
		t.Logf("txidem %s\n%s", line, r.errOut)
	}
}

// TestOtherLayout asks for partitions where there are none, and the other way round.
func TestOtherLayout(t *testing.T) {
	t.Parallel()
	db := testdb.New(t)
	on(db).ok(t, "migrate", "up")
	on(db).ok(t, "migrate", "up", "--table", "parts", "--partition-by", "week")
	for line, says := range map[string]string{
		"maintain --partition-by day --retention ledger=1d": "has no partitions: check --partition-by",
		"migrate up --table parts":                          "has partitions: check --partition-by",
	} {
		r := on(db).run(t, strings.Fields(line)...)
		assert.Equal(t, 5, r.code, "%s: %s", line, r.errOut)
		assert.Contains(t, r.errOut, says)
	}
}
