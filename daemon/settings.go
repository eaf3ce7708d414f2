package daemon

import (
	"log/slog"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"

	"berth/agent"
	"berth/daemon/options"
	"berth/dnsproxy"
	"berth/httpapi"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/record"
	"berth/internal/text/textfile"
	"berth/internal/version"
	"berth/registrator"
	"berth/store"
)

func agentConfig(c *options.Config, log *slog.Logger, st *store.Store) agent.Config {
	out := c.Checks.Config
	out.Logger, out.NodeID, out.Catalog, out.Nodes = log, st.ID(), st, st
	out.ClusterSize = func() int { return len(st.Members(false)) }
	out.Docker = registrator.Clients(c.Registrator.Config)
	return out
}

func httpConfig(c *options.Config, log *slog.Logger, nodeID string) httpapi.Config {
	out := c.HTTP
	out.Logger, out.AllowedHosts = log, slices.Concat(out.AllowedHosts, ownNames(c))
	out.Self = httpapi.Self{
		NodeName: c.Node.Name, NodeID: nodeID, Datacenter: c.Node.Datacenter, PrimaryDatacenter: c.Node.PrimaryDatacenter,
		Server: c.Store.Server, Version: version.Consul, Revision: c.Version, BuildDate: "1970-01-01T00:00:01Z",
		NodeMeta: c.Node.Meta,
	}
	switch {
	case c.UI.Dir != "":
		out.UI = directoryUI(c.UI.Dir, log)
	case c.UI.Enabled == nil || *c.UI.Enabled:
		out.UI = httpapi.UI()
	}
	out.UIForAll = c.UI.Dir != "" || c.UI.Enabled != nil || out.Open.ToLAN()
	if len(out.Open.To) > 0 {
		out.Open.LANAddr, out.Open.Port, out.Open.TLSPort = c.Addrs.Advertise, max(0, c.Ports.HTTP), max(0, c.Ports.HTTPS)
	}
	return out
}

// directoryUI serves the pages in a directory, and the built-in ones while that is missing.
func directoryUI(dir string, log *slog.Logger) http.Handler {
	if _, err := os.Stat(dir); err != nil {
		log.Warn("serving the built-in web UI: create the directory, or replace -ui-dir or ui_config.dir with -ui", "err", err)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		pages := httpapi.UI()
		if _, err := os.Stat(dir); err == nil {
			pages = http.StripPrefix("/ui/", http.FileServer(http.Dir(dir)))
		}
		pages.ServeHTTP(w, r)
	})
}

// ownNames are the names by which clients know this host, and the zones that DNS on this host answers.
func ownNames(c *options.Config) []string {
	host, _ := os.Hostname() // without one there is one name less
	names := []string{c.Node.Name, host}
	zones := append([]string{c.DNS.Zone.Domain, c.DNS.Zone.AltDomain}, c.DNS.Forward.LocalZones...)
	for _, d := range c.DNS.Forward.Domains {
		if len(d.Servers) == 0 {
			zones = append(zones, d.Domain)
		}
	}
	for _, zone := range zones {
		if zone != "" {
			names = append(names, "*."+zone)
		}
	}
	file, _ := os.ReadFile("/etc/hosts") // where most hosts have their full name
	for line := range strings.Lines(string(textfile.Plain(file))) {
		line, _, _ = strings.Cut(line, "#")
		if f := strings.Fields(line); host != "" && slices.Contains(f, host) {
			names = append(names, f[1:]...)
		}
	}
	return names
}

func dnsConfig(c *options.Config, log *slog.Logger) dnsproxy.Config {
	out := c.DNS
	out.Logger, out.Forward.ResolvConf = log, record.UpstreamsFile(out.Forward.ResolvConf)
	if out.Access.Allow != nil { // the sources of the host's own queries to these addresses
		out.Access.Allow = append(slices.Clone(out.Access.Allow), netip.PrefixFrom(hostdns.OwnAddr, 32), netip.PrefixFrom(hostdns.LinkAddr, 32))
	}
	return out
}
