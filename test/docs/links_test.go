//go:build e2e

package docs

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

var (
	link     = regexp.MustCompile(`\]\(([^)#:\s]*)(?:#([^)\s]*))?\)`)
	codeSpan = regexp.MustCompile("`[^`\n]*`")
	heading  = regexp.MustCompile(`(?m)^#{1,6} +(.*?) *$`)
)

// markdownFiles are all pages of the repository, for users and for developers.
func markdownFiles(t *testing.T) []string {
	t.Helper()
	return slices.DeleteFunc(allFiles(t), func(name string) bool { return filepath.Ext(name) != ".md" })
}

// allFiles are the repository's files, without the data of tests and what is built.
func allFiles(t *testing.T) []string {
	t.Helper()
	skipped := []string{".git", "bin", "build", "dist", "node_modules", "testdata"}
	var list []string
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && slices.Contains(skipped, d.Name()) {
			return fs.SkipDir
		}
		if d.Type().IsRegular() {
			rel, _ := filepath.Rel(root, path)
			list = append(list, rel)
		}
		return nil
	})
	testutil.NoError(t, err)
	return list
}

// prose is a page without its fenced blocks.
func prose(t *testing.T, page string) string {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join(root, page))
	testutil.NoError(t, err)
	var text strings.Builder
	fenced := false
	for line := range strings.Lines(string(raw)) {
		if strings.HasPrefix(strings.TrimSpace(line), "```") {
			fenced = !fenced
		} else if !fenced {
			text.WriteString(line)
		}
	}
	return text.String()
}

// anchors are those that GitHub and GitLab give to the headings of a text.
func anchors(text string) []string {
	var list []string
	seen := map[string]int{}
	for _, m := range heading.FindAllStringSubmatch(text, -1) {
		anchor := testutil.Anchor(m[1])
		if seen[anchor]++; seen[anchor] > 1 {
			anchor = fmt.Sprint(anchor, "-", seen[anchor]-1)
		}
		list = append(list, anchor)
	}
	return list
}

// namedPage matches a page of the manual in a message or a comment, and the heading that is quoted before it.
var namedPage = regexp.MustCompile(`(?:"([A-Z][^"\\\n]*)\\?" in )?\b(docs/[a-z0-9/-]+\.md)(?:#([a-z0-9-]+))?`)

// Messages, remedies, alert rules and comments name only pages and headings that exist.
func TestPages_NamedInTheSourceExist(t *testing.T) {
	notSource := func(name string) bool { return filepath.Ext(name) == ".md" || filepath.Ext(name) == ".png" }
	found := 0
	for _, file := range slices.DeleteFunc(allFiles(t), notSource) {
		text, err := os.ReadFile(filepath.Join(root, file))
		testutil.NoError(t, err)
		for _, m := range namedPage.FindAllStringSubmatch(string(text), -1) {
			found++
			page, anchor := m[2], cmp.Or(m[3], testutil.Anchor(m[1]))
			if _, err := os.Stat(filepath.Join(root, page)); err != nil {
				t.Errorf("%s names %s, which does not exist", file, page)
			} else if anchor != "" && !slices.Contains(anchors(prose(t, page)), anchor) {
				t.Errorf("%s names a heading that %s does not have: %s", file, page, m[0])
			}
		}
	}
	if found == 0 {
		t.Error("no file names a page")
	}
}

// The manual describes this release. What concerns earlier ones is on the pages about upgrades.
func TestPages_NameNoRelease(t *testing.T) {
	release := regexp.MustCompile(`(?m)^.*(^|[^\d.])0\.\d\.0([^\d.]|\.\s).*$`)
	upgrades := []string{"docs/upgrade.md", "docs/reference/older-releases.md"}
	measured := "docs/reference/speed.md" // its figures name their release
	for _, page := range append(pages(t), "docs/reference/config.md", "docs/reference/http-api.md") {
		if line := release.FindString(prose(t, page)); line != "" && page != measured && !slices.Contains(upgrades, page) {
			t.Errorf("%s: move this to one of %q: %s", page, upgrades, line)
		}
	}
}

func TestAnchors_FollowTheHeadings(t *testing.T) {
	got := anchors("# Upgrade, or restart\ntext # no\n## Idle: `make bench-rest`\n" +
		"### [Consul's](a.md) data_dir\n## Upgrade or restart\n")
	want := []string{"upgrade-or-restart", "idle-make-bench-rest", "consuls-data_dir", "upgrade-or-restart-1"}
	testutil.Equal(t, got, want)
}
