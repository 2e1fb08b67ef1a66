package sqlgen

import (
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/internal/layout"
)

var update = flag.Bool("update", false, "write the golden files anew")

// Every statement is compared with its golden file, so that a change of SQL is seen in review as SQL.
func TestStatementsAreGolden(t *testing.T) {
	t.Parallel()
	moving := Table{
		Schema: DefaultSchema, Name: "txidem_partitions", Retention: time.Hour, Layout: layout.Partitioned, Former: DefaultTable,
		Horizons: OwnHorizon | FormerHorizon,
	}
	php := Table{Layout: layout.Plain, Schema: DefaultSchema, Name: DefaultTable, Former: layout.DefaultPHPTable, FormerPHP: true, FormerIDLimit: 255}
	for name, s := range map[string]any{
		"default":  New(Table{Layout: layout.Plain, Schema: DefaultSchema, Name: DefaultTable}),
		"expiring": New(Table{Layout: layout.Plain, Schema: DefaultSchema, Name: DefaultTable, Retention: 30 * 24 * time.Hour}),
		"partitioned": New(Table{
			Schema: DefaultSchema, Name: DefaultTable, Retention: 30 * 24 * time.Hour, Layout: layout.Partitioned,
		}),
		"former": New(Table{
			Schema: DefaultSchema, Name: "txidem_partitions", Retention: 30 * 24 * time.Hour, Layout: layout.Partitioned, Former: DefaultTable,
		}),
		"distributed":        New(Table{Schema: DefaultSchema, Name: DefaultTable, Retention: 30 * 24 * time.Hour, Layout: layout.Distributed}),
		"distributed.leases": NewLeases(Table{Schema: DefaultSchema, Name: DefaultTable, Layout: layout.Distributed}),
		"default.leases":     NewLeases(Table{Layout: layout.Plain, Schema: DefaultSchema, Name: DefaultTable}),
		"babelqueue": New(Table{
			Schema: DefaultSchema, Name: layout.DefaultBabelQueueTable, Retention: 30 * 24 * time.Hour, Layout: layout.BabelQueue,
		}),
		"babelqueue.former": New(Table{Layout: layout.Plain, Schema: DefaultSchema, Name: DefaultTable, Former: layout.DefaultBabelQueueTable}),
		"quoted":            New(Table{Layout: layout.Plain, Schema: `Odd "Schema"`, Name: `select; drop table x --`}),

		"horizon":        NewHorizon(DefaultSchema, DefaultTable),
		"horizon.claims": New(moving).ClaimTimed,
		"horizon.looks":  New(moving).LookSwept,
		"former.move":    NewMove(moving, MoveOptions{Extended: true, Update: true}),
		"former.results": NewResults(moving),
		"former.forget":  NewForget(moving),
		"default.forget": NewForget(Table{Layout: layout.Plain, Schema: DefaultSchema, Name: DefaultTable}),
		"php.former":     New(php),
		"php.move":       NewMove(php, MoveOptions{Update: true}),

		"babelqueue.sweep": NewSweep(Table{Schema: DefaultSchema, Name: layout.DefaultBabelQueueTable, Layout: layout.BabelQueue}, Expired),
		"default.sweep":    NewSweep(Table{Layout: layout.Plain, Schema: DefaultSchema, Name: DefaultTable}, Expired),
		"quoted.sweep":     NewSweep(Table{Layout: layout.Plain, Schema: `Odd "Schema"`, Name: `select; drop table x --`}, Between),
	} {
		file := filepath.Join("testdata", name+".sql")
		got := texts("", reflect.ValueOf(s))
		if *update {
			require.NoError(t, os.WriteFile(file, []byte(got), 0o600))
		}
		want, err := os.ReadFile(file)
		require.NoError(t, err, "run go test ./internal/sqlgen -update")
		require.Equal(t, string(want), got, file)
		require.NotContains(t, got, "{")
	}
}

// texts returns the texts in a struct, and in the structs in it, each under its name.
func texts(name string, v reflect.Value) string {
	if v.Kind() == reflect.String {
		return "-- " + name + "\n" + v.String() + ";\n\n"
	}
	all := ""
	for i := range v.NumField() {
		all += texts(strings.TrimPrefix(name+"."+v.Type().Field(i).Name, "."), v.Field(i))
	}
	return all
}

func TestCheckNames(t *testing.T) {
	t.Parallel()
	for name, problem := range map[string]string{
		"orders":                       "",
		`Mixed "quotes" and spaces`:    "",
		"select":                       "",
		"таблица":                      "",
		"x; drop table y":              "",
		"":                             "is empty",
		"a\x00b":                       "control character",
		"a\n--b":                       "control character",
		"a\u0085b":                     "control character",
		"\xff":                         "UTF-8",
		strings.Repeat("t", 64):        "has 64 bytes",
		strings.Repeat("\u00e9", 32):   "has 64 bytes",
		strings.Repeat("s", 63):        "",
		strings.Repeat("\u00e9x", 21):  "",
		strings.Repeat("\u00e9xy", 16): "has 64 bytes",
	} {
		err := CheckSchema(name)
		if problem == "" {
			require.NoError(t, err, "%q", name)
		} else {
			require.ErrorContains(t, err, problem, "%q", name)
		}
	}
	require.NoError(t, CheckTable(strings.Repeat("t", MaxTable)))
	require.ErrorContains(t, CheckTable(strings.Repeat("t", MaxTable+1)), "at most 52")
	require.LessOrEqual(t, len(VersionTable(strings.Repeat("t", MaxTable))), maxIdentifier)
}

func TestTimeout(t *testing.T) {
	t.Parallel()
	require.Equal(t, "1ms", Timeout(time.Nanosecond), "0 would mean for ever")
	require.Equal(t, "1ms", Timeout(time.Millisecond))
	require.Equal(t, "2ms", Timeout(time.Millisecond+1))
	require.Equal(t, "5000ms", Timeout(5*time.Second))
	require.Equal(t, "2147483647ms", Timeout(MaxTimeout))
	require.NoError(t, CheckTimeout(MaxTimeout))
	require.Error(t, CheckTimeout(MaxTimeout+1))
	require.Error(t, CheckTimeout(0))
	require.Error(t, CheckTimeout(-time.Second))
}
