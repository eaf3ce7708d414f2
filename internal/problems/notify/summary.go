package notify

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"berth/internal/problems"
	"berth/internal/text/plain"
)

const (
	// maxSingles is how many events of one state a chat gets one by one, if they are due together.
	maxSingles = 5
	// A summary must fit into Discord's 2,000 characters and ntfy's 4,096 bytes.
	summaryLines     = 10
	summaryLineBytes = 120
)

// summary is one message about several events that have the same state.
type summary []Event

func (s summary) urgent() bool { return s[0].urgent() }

func (s summary) title() string {
	return plain.Line(fmt.Sprintf("[%s] %s: %d problems", s[0].Problem.Datacenter, s[0].state(), len(s)))
}

// details counts each kind, and lists an example of each before further ones, so that a flood hides no other kind.
func (s summary) details() string {
	counts := map[problems.Kind]int{}
	var first, further, kinds []string
	for _, e := range s {
		if counts[e.Problem.Kind]++; counts[e.Problem.Kind] == 1 {
			first = append(first, e.summaryLine())
		} else {
			further = append(further, e.summaryLine())
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		kinds = append(kinds, fmt.Sprint(counts[kind], " ", kind))
	}
	lines := []string{plain.Line(strings.Join(kinds, ", "))}
	for _, what := range append(first, further...)[:min(len(s), summaryLines)] {
		if what = plain.Line(what); len(what) > summaryLineBytes {
			what = strings.ToValidUTF8(what[:summaryLineBytes], "") + "…"
		}
		lines = append(lines, "- "+what)
	}
	if len(s) > summaryLines {
		lines = append(lines, fmt.Sprintf("and %d more", len(s)-summaryLines))
	}
	return strings.Join(append(lines, "`berth doctor` lists the open problems with their remedies."), "\n")
}

// summaryLine has a crash's command for its log, unless that would be cut.
func (e *Event) summaryLine() string {
	if line := withText(e.what(), e.Problem.LogsCommand()); e.Event == Opened && len(line) <= summaryLineBytes {
		return line
	}
	return e.what()
}

// batches divides the changes into messages, in the order of their first changes.
func batches(c *Config, due []*change) (all [][]*change) {
	byState := map[string][]*change{}
	for _, change := range due {
		byState[change.state()] = append(byState[change.state()], change)
	}
	for i, change := range due {
		switch alike := byState[change.state()]; {
		case !c.isChat() || len(alike) <= maxSingles:
			all = append(all, due[i:i+1])
		case change == alike[0]:
			all = append(all, alike)
		}
	}
	return all
}
