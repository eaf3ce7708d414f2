//go:build hosts

package hosts

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testrelease"
)

// Results of a lookup, besides addresses and names.
const (
	notFound = "not found" // NXDOMAIN, or no record of the type
	failure  = "failure"   // SERVFAIL, or no response
)

// outsideName is one that berth must not change. testdata/site serves them.
type outsideName struct {
	name     string // an address stands for its reverse name
	site     string // what the company's server says
	upgraded string // what an installation of 0.3.0 has said instead, and keeps saying
}

func outsideNames(h *lab.Host) []outsideName {
	return []outsideName{
		{name: "example.com", site: "192.0.2.80"},
		{name: "missing.example.org.", site: notFound},
		{name: "wiki.corp.example", site: "10.7.0.1"},
		{name: "wiki", site: "10.7.0.1"},
		{name: "printer.", site: "10.7.0.4"},
		{name: "only-the-wildcard", site: "10.7.0.99"},
		{name: "c0.corp.example.", site: "10.7.0.3"}, // 17 CNAMEs
		{name: "10.7.0.1", site: "wiki.corp.example"},
		{name: h.IP, site: "host.corp.example", upgraded: h.Name + ".node.dc1.consul"},
		{name: "2.0.0.127.bl.example.net.", site: "127.0.0.2", upgraded: notFound},
		{name: slowName, site: "10.7.0.2"}, // last: services must resolve after it
	}
}

const slowName, webAddress = "slow.corp.example.", "10.9.0.1"

// catalogNames are looked up after the outside names, by the same process.
var catalogNames = []struct{ name, running, stopped string }{
	{"web.service.consul", webAddress, failure},
	{"web.service.consul.", webAddress, failure},
	{"web", webAddress, ""}, // without the catalog, it is one of the site's short names
	{"gone.service.consul", notFound, failure},
}

// resolverHost is a way from a host without berth to one with it.
type resolverHost struct {
	name      string
	configure string // a script that gets the two servers
	upgraded  bool   // from 0.3.0
	stub      bool   // the host's programs query systemd-resolved
	long      bool   // is left out under -short
}

var resolverHosts = []resolverHost{
	{name: "plain", configure: plainResolvConf},
	{name: "upgraded", configure: plainResolvConf, upgraded: true, long: true},
	{name: "resolved", stub: true, configure: useResolved, long: true},
}

const useResolved = `printf '[Resolve]\nLLMNR=no\n' >/etc/systemd/resolved.conf
	ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf; systemctl -q enable --now systemd-resolved
	resolvectl dns eth0 %s %s; resolvectl domain eth0 corp.example
	` + startDocker // which looks for resolved only when it starts

const plainResolvConf = `printf 'search corp.example\nnameserver %s\nnameserver %s\n' >/etc/resolv.conf`

// TestResolver_BeforeEqualsAfter compares what a host and its containers resolve without berth, with it, and after its stop.
func TestResolver_BeforeEqualsAfter(t *testing.T) {
	l := lab.New(t)
	l.BuildPackage()
	l.ShareCompose()
	buildLookups(l)
	company, public := startSite(l, len(resolverHosts))
	for i, c := range resolverHosts {
		if c.long && testing.Short() {
			continue
		}
		l.RunHost(i+1, c.name, func(l *lab.Lab, h *lab.Host) {
			h.Sh("echo 127.0.0.1 localhost >/etc/hosts\n" + fmt.Sprintf(c.configure, company, public))
			outside := outsideNames(h)
			var names []string
			for _, n := range outside {
				names = append(names, n.name)
			}
			h.Sh(startPlaces)
			before := lookUpEverywhere(h, names)
			h.Sh(removePlaces)
			for _, n := range outside {
				if got := before[lookup{"bridge", "glibc", n.name}]; got != n.site {
					l.T.Fatalf("without berth, %s gives %q, want %q", n.name, got, n.site)
				}
			}

			if c.upgraded {
				h.Sh("apt-get install -y " + l.BuildRelease(testrelease.Fourth) + "; berth init -yes")
				h.Sh(installPackage + "; " + startDocker)
			} else {
				h.Sh(installPackage + "; berth init -yes")
			}
			h.Sh("berth services register -name web -port 80 -address " + webAddress + "; berth wait web\n" + startPlaces)
			// Clients wait long for a name that fails, so after the stop each has a process of its own.
			running, stopped := slices.Clone(names), [][]string{names}
			for _, n := range catalogNames {
				running, stopped = append(running, n.name), append(stopped, []string{n.name})
			}
			compareLookups(l.T, "running", lookUpEverywhere(h, running), c.expectations(before, outside, false))
			h.Sh("systemctl stop berth")
			compareLookups(l.T, "stopped", lookUpEverywhere(h, stopped...), c.expectations(before, outside, true))
		})
	}
}

// expectations returns the results that each lookup may have with berth installed.
func (c resolverHost) expectations(before map[lookup]string, outside []outsideName, stopped bool) map[lookup][]string {
	want := map[lookup][]string{}
	for place := range places {
		for client := range lookupClients {
			for _, n := range outside {
				key := lookup{place, client, n.name}
				want[key] = c.asBefore(key, n, before[key])
				if c.upgraded && n.upgraded != "" {
					if !stopped {
						want[key] = nil
					}
					want[key] = append(want[key], n.upgraded)
				}
			}
			for _, n := range catalogNames {
				key := lookup{place, client, n.name}
				switch {
				case key == lookup{"nested", "musl", "web"}: // it has no search list, and that engine forwards no single label
				case !stopped:
					want[key] = []string{n.running}
				case n.stopped != "":
					want[key] = []string{n.stopped}
				}
			}
		}
	}
	return want
}

// asBefore returns the results that are no worse than the one without berth.
func (c resolverHost) asBefore(key lookup, n outsideName, before string) []string {
	seesBothServers := key.place == "bridge" || key.place == "host" && !c.stub
	switch {
	case key.client == "c-ares" && n.name == slowName: // its timeouts are random, and may all be shorter
		return []string{n.site, failure}
	case before == n.site, seesBothServers && lookupClients[key.client]: // or it believed the public server, by a race
		return []string{n.site}
	case before == notFound || before == failure: // the client, Docker or resolved cannot resolve such a name
		return []string{n.site, notFound, failure}
	}
	return []string{n.site, before} // resolved has names of its own
}

// compareLookups reports a line for each place, name and wrong result, with the clients that got it.
func compareLookups(t *testing.T, phase string, got map[lookup]string, want map[lookup][]string) {
	t.Helper()
	wrong := map[string][]string{}
	for key, results := range want {
		line := fmt.Sprintf("%s, %s: ", phase, key.place)
		switch result, ok := got[key]; {
		case !ok:
			line += "the lookups do not finish"
		case slices.Contains(results, result):
			continue
		default:
			line += fmt.Sprintf("%s gives %q, want %q", key.name, result, strings.Join(results, " or "))
		}
		wrong[line] = append(wrong[line], key.client)
	}
	for _, line := range slices.Sorted(maps.Keys(wrong)) {
		t.Errorf("%s, with %s", line, strings.Join(slices.Compact(slices.Sorted(slices.Values(wrong[line]))), ", "))
	}
}
