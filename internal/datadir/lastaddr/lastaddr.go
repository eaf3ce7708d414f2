// Package lastaddr finds in a data directory where its agent advertised itself last.
// All of it is a hint: what is missing, corrupt or of a newer format is ignored.
package lastaddr

import (
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"strings"

	"berth/internal/datadir"
	"berth/internal/host/platform"
)

// ReadNode parses datadir.NodeAddress or datadir.Cloned, which have a node ID and a gossip address.
func ReadNode(file datadir.File, log *slog.Logger) (id, addr string, ok bool) {
	ok, _ = file.Load(log, func(body []byte) error { // neither file is ever refused
		_, err := fmt.Sscan(string(body), &id, &addr)
		return err
	})
	return id, addr, ok
}

// Load returns the former addresses of a node, the latest first, and its interface if that is known.
func Load(dir, node string) (addrs []netip.Addr, iface string) {
	switch ip, iface := readRecord(dir); {
	case ip.IsLoopback():
		return nil, ""
	case ip.IsValid():
		return []netip.Addr{ip}, iface
	}
	return withoutRecord(dir, node), ""
}

// withoutRecord looks in the files that earlier versions have left.
func withoutRecord(dir, node string) (addrs []netip.Addr) {
	var texts []string
	if _, addr, ok := ReadNode(datadir.NodeAddress.In(dir), nil); ok {
		texts = append(texts, addr)
	}
	if own := Members(datadir.LANMembers.In(dir).Path)[node]; own != "" {
		texts = append(texts, own)
	}
	if len(texts) == 0 {
		texts = raftServers(dir)
	}
	for _, text := range texts {
		if addr, err := netip.ParseAddrPort(text); err == nil && !addr.Addr().IsLoopback() {
			addrs = append(addrs, addr.Addr())
		}
	}
	return addrs
}

// Members returns the last address of each name in a snapshot file of serf.
func Members(file string) map[string]string {
	text, _ := os.ReadFile(file) // none: no members
	return parseMembers(string(text))
}

// parseMembers reads the whole lines "alive: NAME ADDRESS". Names may have blanks.
func parseMembers(text string) map[string]string {
	members := map[string]string{}
	for line := range strings.Lines(text) {
		rest, ok := strings.CutPrefix(line, "alive: ")
		if i := strings.LastIndex(rest, " "); ok && i > 0 && strings.HasSuffix(rest, "\n") {
			members[rest[:i]] = strings.TrimSpace(rest[i:])
		}
	}
	return members
}

// readRecord parses the line "ADDRESS INTERFACE". datadir.NodeAddress cannot stand in for it: that
// keeps the former address for a while after a move.
func readRecord(dir string) (ip netip.Addr, iface string) {
	_, _ = datadir.Advertised.In(dir).Load(nil, func(body []byte) (err error) { // it is never refused
		var addr string
		addr, iface, _ = strings.Cut(strings.TrimSpace(string(body)), " ")
		ip, err = netip.ParseAddr(addr)
		return err
	})
	return ip, iface
}

// Save records the advertised address and its interface. An interface that the agent has chosen by
// itself does not replace a tunnel, which may only be late at this boot.
func Save(dir string, ip netip.Addr, iface string, chosen bool) error {
	oldIP, oldIface := readRecord(dir)
	if (chosen || ip == oldIP && iface == "") && IsTunnel(oldIface) && !IsTunnel(iface) {
		iface = oldIface
	}
	if ip == oldIP && iface == oldIface {
		return nil
	}
	return datadir.Advertised.In(dir).Save(ip.String() + " " + iface + "\n")
}

// IsTunnel reports whether an interface has the name of a VPN's.
func IsTunnel(name string) bool {
	prefixes := []string{"wg", "tun", "tap", "tailscale", "zt", "nebula"}
	if !platform.Linux {
		prefixes = append(prefixes, "utun")
	}
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

// WasOnTunnel reports whether the agent last advertised addr, and had it from a VPN. It then listens there even while the
// host lacks that address, since at boot a VPN may need berth's DNS to come up.
func WasOnTunnel(dir, addr string) bool {
	ip, iface := readRecord(dir)
	return ip.String() == addr && IsTunnel(iface)
}
