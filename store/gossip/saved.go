package gossip

import (
	"maps"
	"os"
	"slices"
	"strings"
)

// savedMembers returns the last address of each name in a snapshot file of serf.
func savedMembers(file string) map[string]string {
	text, _ := os.ReadFile(file) // none: no members
	return parseMembers(string(text))
}

// parseMembers reads the whole lines "alive: NAME ADDRESS". Names may have blanks.
func parseMembers(text string) map[string]string {
	members := map[string]string{}
	for line := range strings.Lines(text) {
		rest, ok := strings.CutPrefix(line, "alive: ")
		if i := strings.LastIndex(rest, " "); ok && i > 0 && strings.HasSuffix(rest, "\n") {
			members[rest[:i]] = strings.TrimSpace(rest[i:])
		}
	}
	return members
}

// othersIn returns the addresses in a snapshot file, without this agent's.
func (p *Pool) othersIn(file string) []string {
	members := savedMembers(file)
	delete(members, p.cfg.Name)
	return slices.Collect(maps.Values(members))
}
