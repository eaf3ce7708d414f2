//go:build e2e

package docs

import (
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
	link        = regexp.MustCompile(`\]\(([^)#:\s]*)(?:#([^)\s]*))?\)`)
	codeSpan    = regexp.MustCompile("`[^`\n]*`")
	heading     = regexp.MustCompile(`(?m)^#{1,6} +(.*?) *$`)
	linkTarget  = regexp.MustCompile(`\]\([^)]*\)`)
	punctuation = regexp.MustCompile(`[^\pL\pN_ -]`)
)

// markdownFiles are all pages of the repository, for users and for developers.
func markdownFiles(t *testing.T) []string {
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
		if filepath.Ext(path) == ".md" {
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
		title := punctuation.ReplaceAllString(linkTarget.ReplaceAllString(m[1], ""), "")
		anchor := strings.ReplaceAll(strings.ToLower(title), " ", "-")
		if seen[anchor]++; seen[anchor] > 1 {
			anchor = fmt.Sprint(anchor, "-", seen[anchor]-1)
		}
		list = append(list, anchor)
	}
	return list
}

func TestAnchors_FollowTheHeadings(t *testing.T) {
	got := anchors("# Upgrade, or restart\ntext # no\n## Idle: `make bench-rest`\n" +
		"### [Consul's](a.md) data_dir\n## Upgrade or restart\n")
	want := []string{"upgrade-or-restart", "idle-make-bench-rest", "consuls-data_dir", "upgrade-or-restart-1"}
	testutil.Equal(t, got, want)
}
