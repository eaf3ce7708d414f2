//go:build fault

package fault

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth/internal/testkit/testutil"
)

const (
	// costWindow covers one round of the agents' periodic work, and of the web UI's.
	costWindow = 15 * time.Second
	// settleTime lets gossip finish with the news of the joins.
	settleTime = 8 * time.Second

	churnWindow = 8 * time.Second
	churnRate   = 5 // containers that start or stop each second, in the whole fleet
)

// measureCosts measures each role while it is idle and while the catalog changes, both without and
// with an open web UI.
func (a *agents) measureCosts() {
	idle := func() { time.Sleep(costWindow) }
	time.Sleep(settleTime)
	a.measure("idle", idle)
	a.addByRole("idle, resident MB without the program's file", "%.0f", func(h *host) float64 {
		return a.procValue(h, "status", "RssAnon:", 0) / 1e3
	})
	churn := fmt.Sprintf("%d changes/s", churnRate)
	a.measure(churn, a.churn)

	page := a.openUI()
	defer page.close()
	withUI := func(name string, during func()) {
		began, before := time.Now(), page.requests.Load()
		a.measure(name, during)
		a.results.add(name+", requests/s of the page", "%.1f",
			float64(page.requests.Load()-before)/since(began))
	}
	withUI("open UI, idle", idle)
	withUI("open UI, "+churn, a.churn)
}

// churn starts containers on the scripted engines, and removes each at the next step.
func (a *agents) churn() {
	tick := time.NewTicker(time.Second / churnRate)
	defer tick.Stop()
	for i := range int(churnWindow.Seconds()) * churnRate / 2 {
		engine := a.engines[a.plain[i%len(a.plain)]]
		id := engine.Run(webContainer("churn", instancesPerHost+i))
		<-tick.C
		engine.Stop(id)
		engine.Remove(id)
		<-tick.C
	}
}

// counters are what an agent has used since its start.
type counters struct {
	cpu      float64 // seconds
	switches float64 // times that one of its threads has got a CPU
	traffic  float64 // bytes that its interface has sent and received
	written  float64 // bytes for the disk
}

// measure adds the rates at which the counters grow during a function.
func (a *agents) measure(name string, during func()) {
	read := func() map[*host]counters {
		all := map[*host]counters{}
		for _, h := range a.hosts {
			all[h] = a.counters(h)
		}
		return all
	}
	began, before := time.Now(), read()
	during()
	seconds, after := since(began), read()
	a.addByRole(name+", % of a CPU", "%.2f", func(h *host) float64 {
		return 100 * (after[h].cpu - before[h].cpu) / seconds
	})
	a.addByRole(name+", network KB/s", "%.1f", func(h *host) float64 {
		return (after[h].traffic - before[h].traffic) / 1e3 / seconds
	})
	a.addByRole(name+", disk KB/s", "%.0f", func(h *host) float64 {
		return (after[h].written - before[h].written) / 1e3 / seconds
	})
}

// addByRole adds a row with the means of the clients, the followers, the leader and the client
// that serves the web UI.
func (a *agents) addByRole(row, format string, value func(*host) float64) {
	followers := slices.DeleteFunc(slices.Clone(a.servers), func(h *host) bool { return h == a.lead })
	var cells []string
	for _, role := range [][]*host{a.plain, followers, {a.lead}, {a.uiHost}} {
		sum := 0.0
		for _, h := range role {
			sum += value(h)
		}
		cells = append(cells, fmt.Sprintf(format, sum/float64(len(role))))
	}
	a.results.add(row, "%s", strings.Join(cells, " / "))
}

func (a *agents) counters(h *host) counters {
	const received, sent = 0, 8      // columns of /proc/net/dev
	const running, timeslices = 0, 2 // of schedstat
	c := counters{
		traffic: a.procValue(h, "net/dev", "eth0:", received) + a.procValue(h, "net/dev", "eth0:", sent),
		written: a.procValue(h, "io", "write_bytes:", 0),
	}
	// The ticks of /proc/PID/stat are too coarse for an idle agent.
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", h.pid()))
	for _, thread := range threads {
		file := "task/" + filepath.Base(thread) + "/schedstat"
		c.cpu += a.procValue(h, file, "", running) / 1e9
		c.switches += a.procValue(h, file, "", timeslices)
	}
	return c
}

// procValue returns a number after the first label in a file of the agent's directory in /proc.
func (a *agents) procValue(h *host, file, label string, column int) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", h.pid(), file))
	testutil.NoError(a.t, err)
	_, rest, found := strings.Cut(string(text), label)
	if !found {
		a.t.Fatalf("%s of %s lacks %q", file, h.name, label)
	}
	value, err := strconv.ParseFloat(strings.Fields(rest)[column], 64)
	testutil.NoError(a.t, err)
	return value
}
