package sqlgen

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/internal/layout"
)

// A mistake in a template only shows when its branch is executed, which could otherwise be during a delivery.
func TestEveryKindOfTableRenders(t *testing.T) {
	t.Parallel()
	for _, table := range tableKinds() {
		for flags := range 1 << 5 {
			table.Fingerprints, table.Held, table.OnlyRecent = flags&1 != 0, flags&2 != 0, flags&4 != 0
			table.Retention = time.Duration(flags&8) * time.Hour
			if flags&16 != 0 {
				table.Horizons = OwnHorizon | FormerHorizon
			}
			sql := renderAll(table)
			for _, leftover := range []string{"{", "--", "<no value>", "<nil>", " \n"} {
				require.NotContains(t, sql, leftover)
			}
		}
	}
}

func TestNamesAreNotParsedAsTemplates(t *testing.T) {
	t.Parallel()
	const odd = "{{.Table}} {{end}} {table} $2 %s"
	for _, table := range tableKinds() {
		table.Schema = "ordinary"
		want := strings.ReplaceAll(renderAll(table), "ordinary", odd)
		table.Schema = odd
		require.Equal(t, want, renderAll(table))
	}
}

func tableKinds() []Table {
	tables := []Table{
		{Layout: layout.Plain, Former: "old", FormerPHP: true},
		{Layout: layout.Plain, Former: "old", FormerPHP: true, FormerIDLimit: 255},
	}
	for _, l := range layout.All {
		tables = append(tables, Table{Layout: l})
		if l.Replaces != nil {
			tables = append(tables, Table{Layout: l, Former: "old"})
		}
	}
	return tables
}

func renderAll(t Table) string {
	groups := []any{
		New(t), NewLeases(t), NewResults(t), NewForget(t), NewSweep(t, Expired), NewSweep(t, Between),
		NewHorizon(t.Schema, t.Name), t.ReadableHorizons(), ScratchWrites(t, "ledger")[1],
	}
	if t.Former != "" {
		groups = append(groups, NewMove(t, MoveOptions{}), NewMove(t, MoveOptions{Extended: true, Update: true}))
	}
	var sql strings.Builder
	for _, group := range groups {
		sql.WriteString(texts("name", reflect.ValueOf(group)))
	}
	return strings.ReplaceAll(sql.String(), "-- name", "")
}
