package docs

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/internal/layout"
	"github.com/txidem/txidem-go/internal/pgerr"
	"github.com/txidem/txidem-go/txidem"
)

// otherTables maps the names in the column "Other tables" to those of a trial.
var otherTables = map[string]string{
	"horizon":          recordTable + "_horizon",
	"migrations":       recordTable + "_migrations",
	"former":           formerTable,
	"former's horizon": formerTable + "_horizon",
}

// Each feature in the privilege table of docs/schema.md works with its row's privileges, and fails without any one of them.
func TestPrivilegeTable(t *testing.T) {
	t.Parallel()
	rows := featureTable(t, "docs/schema.md")
	for _, l := range []txidem.Layout{txidem.LayoutPlain, txidem.LayoutPartitioned} {
		t.Run(layout.Of(l).Name, func(t *testing.T) {
			t.Parallel()
			x := newTrial(t, l)
			x.connect(t, x.admin.Role("app"))
			for _, row := range rows {
				if l == txidem.LayoutPartitioned || !features[row.name].partitionedOnly {
					checkPrivileges(t, &x, row)
				}
			}
		})
	}
}

func checkPrivileges(t *testing.T, x *trial, row featureRow) {
	t.Helper()
	grants := documentedGrants(t, row)
	for i, missing := range grants {
		grantOnly(x, slices.Concat(grants[:i], grants[i+1:]))
		err := x.run(t, row.name)
		denied := pgerr.State(err) == pgerr.InsufficientRight || errors.Is(err, errWrongResult)
		assert.True(t, denied, "%s should need %q, but returned: %v", row.name, missing, err)
	}
	grantOnly(x, grants)
	assert.NoError(t, x.run(t, row.name), "%s with the documented privileges", row.name)
}

// documentedGrants returns one statement per privilege of a row.
func documentedGrants(t *testing.T, row featureRow) []string {
	t.Helper()
	grants := slices.Concat(grantsOn("SCHEMA inbox", row.cells["Schema"]), grantsOn(recordTable, row.cells["Record table"]))
	if others := row.cells["Other tables"]; others != "" {
		for entry := range strings.SplitSeq(others, "; ") {
			name, privileges, _ := strings.Cut(entry, ": ")
			require.Contains(t, otherTables, name)
			grants = append(grants, grantsOn(otherTables[name], privileges)...)
		}
	}
	return grants
}

func grantsOn(object, privileges string) (grants []string) {
	if privileges == "owner" {
		return []string{"ALTER TABLE " + object + " OWNER TO {role}"}
	}
	for privilege := range strings.FieldsSeq(strings.ReplaceAll(privileges, ",", "")) {
		grants = append(grants, "GRANT "+privilege+" ON "+object+" TO {role}")
	}
	return grants
}

// grantOnly replaces all privileges of the trial's role.
func grantOnly(x *trial, grants []string) {
	script := "REASSIGN OWNED BY {role} TO CURRENT_USER; DROP OWNED BY {role}; " + strings.Join(grants, "; ")
	x.admin.Exec(strings.ReplaceAll(script, "{role}", x.pool.Config().ConnConfig.RuntimeParams["role"]))
}
