package probe

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"strings"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/host/hostdns"
	"berth/internal/host/resolvconf"
)

// Results for a zone.
const (
	zoneExists = "exists"
	ZoneHasSOA = "has an SOA"
)

// LookupZone asks the host's first server, since getaddrinfo does not tell NODATA from NXDOMAIN.
func LookupZone(ctx context.Context, h *hostdns.Host, name string) string {
	servers := resolvconf.Read(h.Follow(hostdns.ResolvConfPath)).Servers
	if len(servers) == 0 || h.Root != "" { // another root's servers are not on this host's network
		return ""
	}
	a, err := askType(ctx, "udp", netip.AddrPortFrom(servers[0], h.DNSPort()), name, dnsmessage.TypeSOA)
	switch {
	case err != nil || a.RCode != dnsmessage.RCodeSuccess:
		return ""
	case a.records > 0:
		return ZoneHasSOA
	}
	return zoneExists
}

// LookupAddress is lookup for the name of an address.
func LookupAddress(ctx context.Context, h *hostdns.Host, ip string) string {
	argv, field := []string{"getent", "hosts", ip}, 1
	if !h.Runner().Has("getent") {
		self, _ := os.Executable() // lookup reports that error
		argv, field = []string{self, "host", "lookup", "-reverse", ip}, 0
	}
	out, err := h.Runner().Run(ctx, "", argv...)
	if f := strings.Fields(out); err == nil && len(f) > field {
		return f[field]
	}
	return ""
}

func Recursors(ctx context.Context, h *hostdns.Host) string {
	if h.Recursors == nil {
		return ""
	}
	return strings.Join(h.Recursors(ctx), ", ")
}

// Lookup resolves a name as other programs do, by getent, or without getent by this program with Go's resolver. It starts a
// new process, since a running one may still use the former resolv.conf.
func Lookup(ctx context.Context, h *hostdns.Host, name string) (string, error) {
	argv := []string{"getent", "ahosts", name}
	if !h.Runner().Has("getent") {
		self, err := os.Executable()
		if err != nil {
			return "", fmt.Errorf("neither getent nor this program can be run: %w", err)
		}
		argv = []string{self, "host", "lookup", name}
	}
	out, err := h.Runner().Run(ctx, "", argv...)
	if err != nil {
		return "", err
	}
	var addrs []string
	for line := range strings.Lines(out) {
		if f := strings.Fields(line); len(f) > 0 && (len(f) == 1 || f[1] == "STREAM") {
			addrs = append(addrs, f[0])
		}
	}
	if len(addrs) == 0 {
		return "", fmt.Errorf("%s: no address", strings.Join(argv, " "))
	}
	return strings.Join(addrs, " "), nil
}

// ExternalNow tells whether the host resolves the name now.
func ExternalNow(ctx context.Context, h *hostdns.Host, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, h.SettleTime())
	defer cancel()
	_, err := Lookup(ctx, h, hostdns.Absolute(name))
	return err == nil
}
