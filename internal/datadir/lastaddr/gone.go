package lastaddr

import (
	"maps"
	"os"
	"slices"
	"strings"
)

// Gone returns the sorted names that a snapshot file of serf has last recorded as failed or left. Some may be
// missing, because serf drops them when it compacts the file.
func Gone(file string) []string {
	text, _ := os.ReadFile(file) // none: no members
	gone := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		if name, ok := strings.CutPrefix(line, "not-alive: "); ok && strings.HasSuffix(name, "\n") {
			gone[strings.TrimSuffix(name, "\n")] = true
		}
		for name := range parseMembers(line) {
			delete(gone, name)
		}
	}
	return slices.Sorted(maps.Keys(gone))
}
