package compat

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/release"
)

// TestMigrationFiles allows changes to comments and white space only. TestCLI does the same for the SQL that is generated from
// these files for each layout.
func TestMigrationFiles(t *testing.T) {
	t.Parallel()
	for _, v := range releases {
		t.Run(v.commit, func(t *testing.T) { v.compare(t, migrationFiles) })
	}
}

func migrationFiles(t *testing.T, tree release.Tree) facts {
	found, root := facts{}, os.DirFS(tree.Dir)
	require.NoError(t, fs.WalkDir(root, "migrations", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".sql" {
			return err
		}
		text, err := fs.ReadFile(root, name)
		found[name] = statements(string(text))
		return err
	}))
	return found
}

var quotedOrComment = regexp.MustCompile(`('[^']*'|"[^"]*")|--.*|/\*(?s:.*?)\*/`)

// statements returns SQL on one line, without comments.
func statements(sql string) string {
	return strings.Join(strings.Fields(quotedOrComment.ReplaceAllString(sql, "$1")), " ")
}
