//go:build fault

package fault

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

const managementToken = "5ca1ab1e-0000-4000-8000-000000000001"

// agents is a datacenter of real agents with a gossip key, ACLs with default deny, and the default
// timing. Each has a scripted Docker engine, except dockerHost, which has a real one.
type agents struct {
	*Cluster
	t       *testing.T
	results *results
	lead    *host
	engines map[*host]*enginetest.Engine
	docker  *dockertest.Engine
	dead    []*host // killed or cut off on purpose

	dockerHost, uiHost *host
	plain              []*host // the other clients
}

// TestAgents prints what a fleet of real agents costs, and how fast a change reaches all of them.
func TestAgents(t *testing.T) {
	figures(t)
	size := setting(t, "BERTH_AGENTS", 100, 10, 1000) // a bridge has 1,024 ports
	all := &results{t: t, cells: map[string][]string{}}
	run := func(name, binary string) {
		all.columns = append(all.columns, name)
		t.Run(name, func(t *testing.T) {
			a := newAgents(t, size, binary, all)
			a.form()
			a.measureCosts()
			a.measureStarts()
			a.measureDeaths()
			a.countFalseFailures()
		})
	}
	if baseline := os.Getenv("BERTH_BASELINE"); baseline != "" {
		run("baseline", baseline)
	}
	run("berth", testagent.Binary())
	t.Logf("%d agents with %d containers each share the %d CPUs of this machine.\n"+
		"Costs are of a client / a follower / the leader / the client that serves the UI.\n%s",
		size, instancesPerHost, runtime.NumCPU(), all)
}

// setting reads a number from the environment.
func setting(t *testing.T, name string, usual, least, most int) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv(name), strconv.Itoa(usual)))
	if err != nil || n < least || n > most {
		t.Fatalf("%s must be a number from %d to %d", name, least, most)
	}
	return n
}

// newAgents makes the hosts and their engines, and starts no agent yet.
func newAgents(t *testing.T, size int, binary string, all *results) *agents {
	key := base64.StdEncoding.EncodeToString(slices.Repeat([]byte{7}, 32))
	configure := func(h *host) {
		h.binary, h.token = binary, managementToken
		acl := map[string]any{"enabled": true, "default_policy": "deny"}
		if h.server {
			acl["tokens"] = map[string]any{"initial_management": managementToken}
			h.wrap = []string{"nice", "-n", "-10"} // real servers do not share a CPU with the fleet
		}
		h.set(map[string]any{"acl": acl})
	}
	c := newCluster(t, options{
		servers: 3, clients: size - 3, key: key, configure: configure, stopped: true,
	})
	c.pinNeighbours()
	a := &agents{
		Cluster: c, t: t, results: all, engines: map[*host]*enginetest.Engine{},
		dockerHost: c.clients[0], uiHost: c.clients[1], plain: c.clients[2:],
	}
	a.docker = dockertest.StartIn(t, a.dockerHost.ns)
	a.dockerHost.env = []string{"DOCKER_HOST=" + a.docker.Host()}
	for i, h := range c.hosts {
		if h != a.dockerHost {
			a.scriptEngine(h, i)
		}
	}
	t.Cleanup(func() { // before the engines end, which wait for their clients
		for _, h := range c.hosts {
			h.Kill()
		}
	})
	return a
}

// scriptEngine gives the nth host its containers. One of them is the only instance of ownService.
func (a *agents) scriptEngine(h *host, n int) {
	engine, socket := enginetest.New(), filepath.Join(h.dir, "docker.sock")
	engine.SetID("engine-" + h.name)
	engine.Run(webContainer(ownService(h), 0))
	for i := 1; i < instancesPerHost; i++ {
		engine.Run(webContainer(fmt.Sprintf("web-%d", (n*instancesPerHost+i)%500), i))
	}
	engine.Serve(a.t, socket)
	h.env, a.engines[h] = []string{"DOCKER_HOST=unix://" + socket}, engine
}

func ownService(h *host) string { return "only-" + h.name }

func webContainer(service string, n int) enginetest.Container {
	published := enginetest.Binding{HostIP: "0.0.0.0", HostPort: strconv.Itoa(20000 + n)}
	return enginetest.Container{
		Name: fmt.Sprintf("%s-%d", service, n), Image: "registry.example/web:2",
		Labels: map[string]string{"SERVICE_NAME": service, "SERVICE_TAGS": "v2,blue"},
		Ports:  map[string][]enginetest.Binding{"80/tcp": {published}},
	}
}

// pinNeighbours replaces ARP by permanent entries. All namespaces share the kernel's neighbour
// table, where n hosts need n² entries, and permanent ones do not count towards its limit.
func (c *Cluster) pinNeighbours() {
	mac := func(h *host) string {
		ip := netip.MustParseAddr(h.addr()).As4()
		return fmt.Sprintf("02:00:00:00:%02x:%02x", ip[2], ip[3])
	}
	for _, h := range c.hosts {
		lines := []string{
			"link set eth0 down",
			"link set eth0 addrgenmode none", // no IPv6 address, so no traffic for it
			"link set eth0 address " + mac(h) + " up",
		}
		for _, other := range c.hosts {
			lines = append(lines,
				fmt.Sprintf("neigh add %s lladdr %s dev eth0 nud permanent", other.addr(), mac(other)))
		}
		ipBatch(c.t, h.ns, lines...)
	}
}

// form starts the agents, and waits until each knows all members and all instances. Only a few are
// starting at any time: all together would keep each other from the CPU until gossip's probes fail.
func (a *agents) form() {
	began, atOnce := time.Now(), setting(a.t, "BERTH_AT_ONCE", 5, len(a.servers), 1000)
	for i, h := range a.hosts {
		if i >= atOnce {
			earlier := a.hosts[i-atOnce]
			a.eventually(2*time.Minute, func() error { return earlier.resolves(earlier.name+".node.consul", 1) })
		}
		h.Start()
	}
	a.onEachHost(func(h *host) error {
		members, err := h.members(false)
		if err == nil && len(members) < len(a.hosts) {
			err = fmt.Errorf("%s knows %d members", h.name, len(members))
		}
		return err
	})
	a.results.add("start of the first agent until each knows all members", "%.1f s", since(began))

	a.lead = a.waitLeader("dc1", time.Minute)
	var index string
	testutil.Eventually(a.t, 2*time.Minute, 100*time.Millisecond, func() (err error) {
		index, err = a.completeIndex()
		return err
	})
	a.onEachHost(func(h *host) error { // blocks until the host's copy has passed the index before
		before, _ := strconv.Atoi(index)
		_, err := h.get(fmt.Sprintf("/v1/catalog/instances?stale&index=%d", before-1))
		return err
	})
	a.results.add("... until each has all instances", "%.1f s", since(began))
	var cpu time.Duration
	for _, h := range a.hosts {
		cpu += h.cpu()
	}
	a.results.add("... CPU time of all agents", "%.1f s", cpu.Seconds())
	a.waitVoters(len(a.servers), time.Minute)
	a.lead = a.waitLeader("dc1", time.Minute)
}

func since(t time.Time) float64 { return time.Since(t).Seconds() }

// onEachHost waits until check has passed once for each host.
func (a *agents) onEachHost(check func(*host) error) {
	a.t.Helper()
	for _, h := range a.hosts {
		testutil.Eventually(a.t, 2*time.Minute, 100*time.Millisecond, func() error { return check(h) })
	}
}

// completeIndex returns the index of the leader's catalog, or an error while that lacks instances.
func (a *agents) completeIndex() (string, error) {
	body, header, err := a.lead.do(a.t.Context(), "GET", "/v1/catalog/instances", "")
	if err != nil {
		return "", err
	}
	got, want := strings.Count(string(body), `"Source":"docker"`), len(a.engines)*instancesPerHost
	if got != want {
		return "", fmt.Errorf("the catalog has %d of %d instances", got, want)
	}
	return header.Get("X-Consul-Index"), nil
}

// living are the hosts that the test has neither killed nor cut off.
func (a *agents) living() []*host {
	return slices.DeleteFunc(slices.Clone(a.hosts), func(h *host) bool {
		return slices.Contains(a.dead, h)
	})
}

// countFalseFailures reads in the logs of the whole run what gossip has held of living hosts.
func (a *agents) countFalseFailures() {
	failed, suspected, elections := map[string]bool{}, 0, 0
	for _, h := range a.living() {
		for _, line := range h.linesWith("EventMemberFailed: ") {
			_, member, _ := strings.Cut(line, "EventMemberFailed: ")
			failed[strings.Fields(member)[0]] = true
		}
		suspected += len(h.linesWith("Refuting a suspect message"))
		elections += len(h.linesWith("leadership gained"))
	}
	for _, h := range a.dead {
		if !failed[h.name] {
			a.t.Errorf("no log says that %s has failed, so false failures cannot be counted", h.name)
		}
		delete(failed, h.name)
	}
	a.results.add("living hosts that some agent called failed", "%d", len(failed))
	a.results.add("suspicions that a living host had to refute", "%d", suspected)
	a.results.add("elections after the first", "%d", elections-1)
}

// results is a table with a column for each binary.
type results struct {
	t             *testing.T
	columns, rows []string
	cells         map[string][]string // by row
}

// add fills a cell of the last column.
func (r *results) add(row, format string, args ...any) {
	if r.cells[row] == nil {
		r.rows = append(r.rows, row)
		r.cells[row] = make([]string, len(r.columns)-1)
	}
	cell := fmt.Sprintf(format, args...)
	r.cells[row] = append(r.cells[row], cell)
	r.t.Logf("%s: %s", row, cell) // shows the progress
}

func (r *results) String() string {
	var out strings.Builder
	w := tabwriter.NewWriter(&out, 0, 0, 3, ' ', 0)
	fmt.Fprintf(w, "\t%s\n", strings.Join(r.columns, "\t"))
	for _, row := range r.rows {
		fmt.Fprintf(w, "%s\t%s\n", row, strings.Join(r.cells[row], "\t"))
	}
	w.Flush()
	return out.String()
}
