package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	codeSpan      = regexp.MustCompile("`[^`]*`")
	linkTarget    = regexp.MustCompile(`(?m)(?:\]\(|^\[[^\]^]+\]: +|\b(?:href|src)=")([^)"\s]+)`)
	headingLine   = regexp.MustCompile(`(?m)^#{1,6} +(.+)$`)
	notInAnchor   = regexp.MustCompile(`\]\([^)]*\)|[^\pL\pN_ -]`)
	docPathInCode = regexp.MustCompile(`\bdocs/[\w-]+\.md(?:#[\w-]+)?`)
)

// Every relative link in every Markdown file leads to a file, and its anchor to a heading.
func TestLinks(t *testing.T) {
	t.Parallel()
	for _, page := range repoFiles(t, ".md") {
		prose := codeSpan.ReplaceAllString(fencePattern.ReplaceAllString(readRepoFile(t, page), ""), "")
		for _, match := range linkTarget.FindAllStringSubmatch(prose, -1) {
			target := match[1]
			if strings.HasPrefix(target, "#") {
				target = filepath.Base(page) + target
			}
			if isURL := strings.Contains(target, ":"); !isURL {
				checkTarget(t, page, filepath.Join(filepath.Dir(page), target))
			}
		}
	}
}

// Every page of the manual that a comment or a message names exists.
func TestDocPathsInGoSource(t *testing.T) {
	t.Parallel()
	for _, file := range repoFiles(t, ".go") {
		for _, target := range docPathInCode.FindAllString(readRepoFile(t, file), -1) {
			checkTarget(t, file, target)
		}
	}
}

func TestAnchors(t *testing.T) {
	t.Parallel()
	page := "# database/sql, and `ORMs`\n## [v0.2](x.md)\n```sh\n# a comment\n```\n## Limits\n### Limits\n"
	require.Equal(t, []string{"databasesql-and-orms", "v02", "limits", "limits-1"}, anchors(page))
}

func checkTarget(t *testing.T, source, target string) {
	t.Helper()
	name, anchor, hasAnchor := strings.Cut(target, "#")
	info, err := os.Stat(filepath.Join(root, name))
	if err != nil {
		t.Errorf("%s: %s does not exist", source, name)
		return
	}
	if info.IsDir() {
		name = filepath.Join(name, "README.md")
	}
	if hasAnchor && !slices.Contains(anchors(readRepoFile(t, name)), anchor) {
		t.Errorf("%s: %s has no heading #%s", source, name, anchor)
	}
}

// anchors returns the anchors that GitHub generates for the headings of a page.
func anchors(text string) []string {
	var all []string
	for _, match := range headingLine.FindAllStringSubmatch(fencePattern.ReplaceAllString(text, ""), -1) {
		base := strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(match[1]), ""), " ", "-")
		anchor := base
		for n := 1; slices.Contains(all, anchor); n++ {
			anchor = fmt.Sprintf("%s-%d", base, n)
		}
		all = append(all, anchor)
	}
	return all
}
