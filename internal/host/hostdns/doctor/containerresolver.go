package doctor

import (
	"cmp"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/resolvconf"
	"berth/internal/text/textfile"
)

// ContainerResolver is what containers in user-defined networks inherit from dockerd and from the host.
type ContainerResolver struct {
	domain string
	file   string // the engine's configuration
	daemon struct {
		Servers []string `json:"dns"`
		Search  []string `json:"dns-search"`
	}
	outdated   bool // dockerd has not loaded the present daemon.json
	hostSearch []string
	hostAddrs  []netip.Addr
	bridge     string        // berth's address for containers
	record     record.Record // zero without an installation
}

// NewContainerResolver reads the host's files. domain is the catalog's.
func NewContainerResolver(h *hostdns.Host, domain string) *ContainerResolver {
	c := &ContainerResolver{domain: strings.Trim(domain, "."), file: probe.DaemonJSON(h)}
	if r, err := record.Load(h); err == nil {
		c.record = *r
	}
	if data, err := os.ReadFile(h.Path(c.file)); err != nil || textfile.DecodeJSON(data, &c.daemon) != nil {
		c.daemon.Servers = record.InstalledDockerServers(h, &c.record) // the agent may not be allowed to read the file
	}
	if c.outdated = awaitsRestart(h, &c.record); c.outdated {
		c.daemon.Servers = loadedServers(h, &c.record)
	}
	c.hostSearch = resolvconf.Read(h.Follow(hostdns.ResolvConfPath)).Search
	for _, a := range h.Addresses() {
		if !a.Addr.IsLoopback() { // in a container, that is the container itself
			c.hostAddrs = append(c.hostAddrs, a.Addr)
		}
	}
	if ip := h.StandIn(hostdns.OwnAddr); ip.IsValid() {
		c.bridge = ip.String()
	}
	return c
}

// Unguarded says why the agent cannot recognize the short names of a Compose container, and what to do about it. It
// returns "" if it can, or if the container does not ask berth. servers and search are the container's own settings.
func (c *ContainerResolver) Unguarded(servers, search []string, started time.Time) (why, remedy string) {
	if len(servers) == 0 {
		servers = c.daemon.Servers
	}
	switch {
	case len(servers) == 0 && c.record.Phase == record.PhaseInstalled && c.record.Mode != hostdns.Docker:
		remedy = "Give the project's services `dns: " + cmp.Or(c.bridge, "ADDRESS-OF-DOCKER0") + "`, and run `docker compose up -d`. "
		if c.outdated {
			return "inherits the host's resolver until Docker's next start, so berth cannot tell it from the host",
				remedy + "Containers that start after Docker's next start need no such setting."
		}
		return "sends its queries through the host's resolver, so berth cannot tell it from the host",
			remedy + "With Podman, or only macvlan, ipvlan or IPv6-only networks, rename one of the two services."
	case !slices.ContainsFunc(servers, c.isHost):
		return "", ""
	}
	if remedy = c.searchRemedy(search, started); remedy == "" {
		return "", ""
	}
	return "has " + hostdns.FormerSearchDomain(c.domain) + " in its search list, which makes every short name a full one", remedy
}

func (c *ContainerResolver) isHost(server string) bool {
	ip, err := netip.ParseAddr(server)
	return err == nil && slices.Contains(c.hostAddrs, ip)
}

// searchRemedy says how to take the former search domain out of a container's list, or "" if that does not have it.
func (c *ContainerResolver) searchRemedy(search []string, started time.Time) string {
	const restart = "restart the project's containers (`docker compose restart`)."
	where := "the project's dns_search, and run `docker compose up -d`."
	switch {
	case len(search) > 0:
	case len(c.daemon.Search) > 0:
		search, where = c.daemon.Search, "dns-search of "+c.file+", restart dockerd, and "+restart
	case started.After(c.record.Installed) && started.Before(c.record.SearchUpdated):
		return "A container keeps the search list with which it started: " + restart
	default:
		search, where = c.hostSearch, "the host's search list, and "+restart
	}
	former := hostdns.FormerSearchDomain(c.domain)
	if !slices.ContainsFunc(search, func(s string) bool { return strings.EqualFold(strings.Trim(s, "."), former) }) {
		return ""
	}
	return "Replace " + former + " by " + hostdns.SearchDomain(c.domain) + " in " + where
}
