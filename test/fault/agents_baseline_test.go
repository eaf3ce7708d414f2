//go:build fault

package fault

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"berth/internal/testkit/testagent"
)

const (
	// restAfter is when an agent has ended what it does only after its start. For two minutes it often probes
	// its DNS upstreams, which no host here can reach, and for three its heap grows into fresh pages.
	restAfter = 3 * time.Minute
	// restWindow covers one of the garbage collections that Go forces every two minutes.
	restWindow = 2 * time.Minute
	// restSamples is how often memory is read in that window. It rises until each collection.
	restSamples = 24
)

// TestAgentsBesideBaseline compares the idle clients of two binaries. They take turns in one fleet, so
// that both have the same gossip, the same servers and the same load on the machine.
func TestAgentsBesideBaseline(t *testing.T) {
	figures(t)
	baseline := os.Getenv("BERTH_BASELINE")
	if baseline == "" {
		t.Skip("BERTH_BASELINE names no binary")
	}
	size := setting(t, "BERTH_AGENTS", 100, 10, 1000)
	a := newAgents(t, size, testagent.Binary(), &results{t: t, columns: []string{"mixed"}, cells: map[string][]string{}})
	var theirs, ours []*host
	for pair := range slices.Chunk(a.plain, 2) {
		if len(pair) == 2 {
			pair[0].binary = baseline
			theirs, ours = append(theirs, pair[0]), append(ours, pair[1])
		}
	}
	a.form()
	time.Sleep(restAfter)
	costs := a.measureRest()

	table := &results{t: t, columns: []string{"baseline", "berth", "ratio"}, cells: map[string][]string{}}
	compare := func(row, format string, value func(restCost) float64) {
		mean := func(hosts []*host) (mean float64) {
			for _, h := range hosts {
				mean += value(*costs[h]) / float64(len(hosts))
			}
			return mean
		}
		before, now := mean(theirs), mean(ours)
		table.rows = append(table.rows, row)
		table.cells[row] = []string{fmt.Sprintf(format, before), fmt.Sprintf(format, now), fmt.Sprintf("%.2f", now/before)}
	}
	compare("% of a CPU", "%.3f", func(c restCost) float64 { return 100 * c.cpu })
	compare("context switches/s", "%.0f", func(c restCost) float64 { return c.switches })
	compare("resident MB", "%.1f", func(c restCost) float64 { return c.resident })
	compare("... without the program's file", "%.1f", func(c restCost) float64 { return c.anonymous })
	t.Logf("An idle client among %d agents: means of %d clients of each binary, over %v.\n%s",
		size, len(ours), restWindow, table)
}

// restCost is what an idle agent uses.
type restCost struct {
	cpu, switches       float64 // per second
	resident, anonymous float64 // MB
}

// measureRest measures the plain clients for restWindow.
func (a *agents) measureRest() map[*host]*restCost {
	costs, before := map[*host]*restCost{}, map[*host]counters{}
	began := time.Now()
	for _, h := range a.plain {
		costs[h], before[h] = new(restCost), a.counters(h)
	}
	for range restSamples {
		time.Sleep(restWindow / restSamples)
		for h, c := range costs {
			c.resident += a.procValue(h, "status", "VmRSS:", 0) / 1e3 / restSamples
			c.anonymous += a.procValue(h, "status", "RssAnon:", 0) / 1e3 / restSamples
		}
	}
	seconds := since(began)
	for _, h := range a.plain {
		after := a.counters(h)
		costs[h].cpu = (after.cpu - before[h].cpu) / seconds
		costs[h].switches = (after.switches - before[h].switches) / seconds
	}
	return costs
}
