package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/txidem/txidem-go/integration/harness/readme"
)

// root is the repository's root. The helpers in this file take and return paths relative to it.
const root = "../.."

func readRepoFile(t *testing.T, name string) string {
	t.Helper()
	return readme.Read(t, filepath.Join(root, name))
}

// repoFiles lists the files with an extension. It skips .git and the scratch directories of running tests.
func repoFiles(t *testing.T, extension string) []string {
	t.Helper()
	var names []string
	require.NoError(t, fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == ".git" || strings.HasPrefix(entry.Name(), "_")):
			return fs.SkipDir
		case filepath.Ext(name) == extension:
			names = append(names, name)
		}
		return nil
	}))
	require.NotEmpty(t, names)
	return names
}

// fence is a fenced code block.
type fence struct {
	language string
	code     string
	line     int    // of the first line of code
	from     string // the file that a preceding <!-- from: file --> names
}

var fencePattern = regexp.MustCompile("(?ms)^(?: *<!-- from: (\\S+) -->\n)? *```([^\n]*)\n(.*?)^ *```$")

func fences(text string) []fence {
	var blocks []fence
	for _, at := range fencePattern.FindAllStringSubmatchIndex(text, -1) {
		block := fence{language: text[at[4]:at[5]], code: text[at[6]:at[7]], line: strings.Count(text[:at[6]], "\n") + 1}
		if at[2] >= 0 {
			block.from = text[at[2]:at[3]]
		}
		blocks = append(blocks, block)
	}
	return blocks
}

// section returns the text between a heading and the next one.
func section(t *testing.T, page, heading string) string {
	t.Helper()
	_, text, found := strings.Cut(readRepoFile(t, page), "# "+heading+"\n")
	require.True(t, found, "%s has no heading %q", page, heading)
	text, _, _ = strings.Cut(text, "\n#")
	return text
}

// tableRows returns the rows of the one table in text, keyed by column header and without backquotes.
func tableRows(t *testing.T, text string) []map[string]string {
	t.Helper()
	var lines [][]string
	for line := range strings.Lines(strings.ReplaceAll(text, "`", "")) {
		if strings.HasPrefix(line, "| ") {
			lines = append(lines, strings.Split(strings.Trim(line, "| \n"), " | "))
		}
	}
	require.Greater(t, len(lines), 1, "no table")
	var rows []map[string]string
	for _, cells := range lines[1:] {
		require.Len(t, cells, len(lines[0]))
		row := map[string]string{}
		for i, header := range lines[0] {
			row[header] = cells[i]
		}
		rows = append(rows, row)
	}
	return rows
}
