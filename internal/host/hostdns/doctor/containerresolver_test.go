package doctor

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/testkit/testutil"
)

// testdata/search-updated is an installation of January, whose search domain was updated in March.
func TestUnguarded_NamesTheSettingToChange(t *testing.T) {
	const direct, former = `{"dns": ["172.17.0.1"]}`, `{"dns": ["172.17.0.1"], "dns-search": ["service.consul"]}`
	for name, c := range map[string]struct {
		daemon, hostSearch, dns, search, started, want string
	}{
		"as installed":           {daemon: direct},
		"through the host":       {want: "`dns: 172.17.0.1`"},
		"its own dns":            {dns: "172.17.0.1"},
		"another resolver":       {dns: "192.0.2.53", search: "service.consul"},
		"dockerd has another":    {daemon: `{"dns": ["192.0.2.53"]}`},
		"dns_search":             {daemon: direct, search: "lan Service.Consul.", want: "the project's dns_search"},
		"daemon.json":            {daemon: former, want: "dns-search of /etc/docker/daemon.json"},
		"overrides daemon.json":  {daemon: former, search: "."},
		"edited resolv.conf":     {daemon: direct, hostSearch: "service.consul", want: "the host's search list"},
		"started before update":  {daemon: direct, started: "2026-02-01", want: "with which it started"},
		"started after update":   {daemon: direct, started: "2026-04-01"},
		"started before install": {daemon: direct, started: "2025-12-01"},
	} {
		t.Run(name, func(t *testing.T) {
			b := hosttest.InstalledBy(t, "search-updated")
			b.Addrs = func() []hostdns.Address {
				return []hostdns.Address{{Interface: "docker0", Addr: netip.MustParseAddr("172.17.0.1")}}
			}
			if c.daemon != "" {
				b.Write(hostdns.DaemonJSON, c.daemon)
			}
			if c.hostSearch != "" {
				b.Write(hostdns.ResolvConfPath, b.Read(hostdns.ResolvConfPath)+"search "+c.hostSearch+"\n")
			}
			started, _ := time.Parse(time.DateOnly, c.started)
			why, remedy := NewContainerResolver(b.Host, "consul.").Unguarded(strings.Fields(c.dns), strings.Fields(c.search), started)
			testutil.Equal(t, why != "", c.want != "")
			hosttest.Contains(t, remedy, c.want)
		})
	}
}

func TestUnguarded_WithoutAnInstallationContainersDoNotAskBerth(t *testing.T) {
	why, _ := NewContainerResolver(hosttest.New(t).Host, "consul").Unguarded(nil, nil, time.Now())
	testutil.Equal(t, why, "")
}
