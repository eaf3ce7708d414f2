package testutil

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	linkTarget  = regexp.MustCompile(`\]\([^)]*\)`)
	punctuation = regexp.MustCompile(`[^\pL\pN_ -]`)
)

// Anchor returns the anchor that GitHub and GitLab give to a heading.
func Anchor(title string) string {
	title = punctuation.ReplaceAllString(linkTarget.ReplaceAllString(strings.TrimSpace(title), ""), "")
	return strings.ReplaceAll(strings.ToLower(title), " ", "-")
}

// ReadPage returns the Markdown that a link such as docs/proxies.md#haproxy leads to from dir: the section with its
// subsections, or without an anchor the whole page. The lines before a section are blank, so line numbers stay.
func ReadPage(t testing.TB, dir, link string) string {
	t.Helper()
	name, anchor, _ := strings.Cut(link, "#")
	raw, err := os.ReadFile(filepath.Join(dir, name))
	NoError(t, err)
	if anchor == "" {
		return string(raw)
	}
	var text strings.Builder
	level, fenced := 0, false // of the section's heading, once it is found
	for line := range strings.Lines(string(raw)) {
		fenced = fenced != strings.HasPrefix(line, "```")
		title := strings.TrimLeft(line, "#")
		if depth := len(line) - len(title); depth > 0 && !fenced {
			if depth <= level {
				break
			}
			if level == 0 && Anchor(title) == anchor {
				level = depth
			}
		}
		if level == 0 {
			line = "\n"
		}
		text.WriteString(line)
	}
	if level == 0 {
		t.Fatalf("%s has no heading for #%s", name, anchor)
	}
	return text.String()
}

// Generated fails the test unless the page has the text that the test has generated. With update, it writes the page first.
func Generated(t testing.TB, page, text string, update bool) {
	t.Helper()
	if update {
		NoError(t, os.WriteFile(page, []byte(text), 0o644))
	}
	present, err := os.ReadFile(page)
	NoError(t, err)
	if string(present) != text {
		t.Errorf("%s is out of date: run `go test -run %s -update` in this test's package", page, t.Name())
	}
}
