package testutil

import (
	"regexp"
	"strings"
)

// MatchesPage reports whether a command's output is what an `output` block of the manual shows.
func MatchesPage(output, shown string) bool { return pagePattern(shown).MatchString(squeezed(output)) }

// pagePattern is what output must match: `...` is anything within a line, with the blanks around it, a line of
// only `...` is any number of lines, and blanks are all alike.
func pagePattern(want string) *regexp.Regexp {
	var b strings.Builder
	for line := range strings.Lines(strings.TrimSpace(want)) {
		line = strings.Join(strings.Fields(line), " ")
		if line == "..." {
			b.WriteString(`(.*\n)*`)
			continue
		}
		parts := strings.Split(line, "...")
		for i, p := range parts {
			parts[i] = regexp.QuoteMeta(strings.TrimSpace(p))
		}
		b.WriteString(strings.Join(parts, ".*") + `\n`)
	}
	return regexp.MustCompile("^" + b.String() + "$")
}

// squeezed is text with single blanks, and each line ended.
func squeezed(s string) string {
	var b strings.Builder
	for line := range strings.Lines(strings.TrimSpace(s)) {
		b.WriteString(strings.Join(strings.Fields(line), " ") + "\n")
	}
	return b.String()
}
