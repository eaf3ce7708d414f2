package tailscale

import (
	"context"
	"encoding/json"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/resolvconf"
)

// status has the fields of two commands of Tailscale's CLI, which every user may run.
type status struct {
	Resolvers      []json.RawMessage
	SplitDNSRoutes map[string][]json.RawMessage
	ExtraRecords   []struct{ Name, Type string }
	ExitNodeStatus *struct{}
}

const dnsStatus, nodeStatus = "tailscale dns status --json", "tailscale status --json --peers=false"

// readStatus merges the output of the commands. ok reports whether the last one has worked.
func readStatus(ctx context.Context, h *hostdns.Host, commands ...string) (s status, ok bool) {
	for _, command := range commands {
		out, err := h.Runner().Run(ctx, "", strings.Fields(command)...)
		ok = err == nil && json.Unmarshal([]byte(out), &s) == nil
	}
	return s, ok
}

// ExtraNames returns the names of the tailnet's ExtraRecords. tailscaled answers those, but may forward names below them.
func ExtraNames(ctx context.Context, h *hostdns.Host) (names []string, ok bool) {
	s, ok := readStatus(ctx, h, dnsStatus)
	for _, r := range s.ExtraRecords {
		if r.Type == "" || r.Type == "A" || r.Type == "AAAA" { // it ignores the others
			names = append(names, r.Name)
		}
	}
	return names, ok
}

// Obstacle says why a name could be lost with berth behind a tailscaled that is in front, or is "". certain means that
// berth could not be its only upstream.
func Obstacle(ctx context.Context, h *hostdns.Host) (why string, certain bool) {
	s, ok := readStatus(ctx, h, nodeStatus, dnsStatus)
	switch {
	case s.ExitNodeStatus != nil:
		return "it sends this host's queries to an exit node", true
	case len(s.Resolvers) > 0:
		return "the tailnet overrides this host's DNS servers", true
	case !ok:
		return "`" + dnsStatus + "`, which needs Tailscale 1.96 or later, does not show its settings", false
	}
	for _, domain := range slices.Sorted(maps.Keys(s.SplitDNSRoutes)) {
		if name := strings.TrimSuffix(domain, "."); name != publicDomain && len(s.SplitDNSRoutes[domain]) > 0 {
			return "the tailnet has its own servers for " + name, false
		}
	}
	return "", false
}

// Race describes a tailscaled that forwards berth's domain also to a server that denies it, or returns "". A lookup cannot
// rule that out, since berth is often the faster one.
func Race(ctx context.Context, h *hostdns.Host, domain string) string {
	if !InFront(h) {
		return ""
	}
	s, _ := readStatus(ctx, h, nodeStatus, dnsStatus) // most tailnets have none of these settings
	routed := len(s.SplitDNSRoutes[domain]) > 0 || len(s.SplitDNSRoutes[domain+"."]) > 0
	if routed || len(s.Resolvers) > 0 || s.ExitNodeStatus != nil {
		return ""
	}
	files := []string{h.Follow(hostdns.TailscaleBackup)}
	if !h.TailscaleHasMovedResolvConf() {
		files, _ = filepath.Glob(h.Path(hostdns.ResolvconfRecords + "/*")) // the pattern is valid
	}
	for _, file := range files {
		for _, ip := range resolvconf.Read(file).Servers {
			if !slices.Contains(hostdns.TailscaleResolvers, ip) && denies(ctx, h, ip, domain) {
				return "Tailscale queries " + ip.String() + " as well as berth and takes the first response, " +
					"so this host's lookups of services can fail"
			}
		}
	}
	return ""
}

func denies(ctx context.Context, h *hostdns.Host, server netip.Addr, domain string) bool {
	a, ok := probe.AskUpstream(ctx, h, server, hostdns.LocalName(domain))
	return ok && a.RCode == dnsmessage.RCodeNameError
}
