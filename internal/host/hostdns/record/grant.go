package record

import (
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"berth/internal/host/hostdns"
)

// Granted reports whether `berth host install` has given port 53 of an address to berth.
func Granted(h *hostdns.Host, ip netip.Addr) bool {
	at := netip.AddrPortFrom(ip, h.DNSPort()).String()
	if st, err := os.Stat(h.Path(hostdns.GrantFile)); err == nil && time.Since(st.ModTime()).Abs() < hostdns.GrantLife {
		data, _ := os.ReadFile(h.Path(hostdns.GrantFile))
		if slices.Contains(strings.Fields(string(data)), at) {
			return true
		}
	}
	r, err := Load(h)
	if err != nil {
		// Only root may read some records. The host depends on berth all the same.
		_, err = os.Stat(h.Path(hostdns.RecordFile))
		return err == nil && (ip.IsLoopback() || slices.Contains(h.Addresses(), hostdns.Address{Interface: "docker0", Addr: ip}))
	}
	servers := InstalledDockerServers(h, r)
	if len(servers) > 0 && servers[0] == hostdns.OwnAddr.String() { // older containers, and those with a server of their own
		return r.Mode != hostdns.Docker && r.Address == at || slices.Contains(r.HandedOver, netip.AddrPortFrom(ip, h.DNSPort()))
	}
	return r.Mode != hostdns.Docker && r.Address == at || len(servers) > 0 && servers[0] == ip.String()
}
