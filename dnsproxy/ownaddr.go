package dnsproxy

import (
	"net/netip"
	"slices"

	"berth/internal/host/hostdns"
	hostrecord "berth/internal/host/hostdns/record"
)

// withoutOwnAddr drops berth's own address from the servers in an installation's upstreams file, where systemd-resolved lists
// it. withoutSelf would miss it while the host lacks that address, and queries would loop once it is back.
// On a host without a standby, the address is that of an outer host's berth.
func withoutOwnAddr(h *hostdns.Host, file string, servers []string) []string {
	if !hostrecord.BypassesResolved(file) || !h.Exists(hostdns.StandbyUnit) && !h.Exists(hostdns.StandbyRules) {
		return servers
	}
	own := netip.AddrPortFrom(hostdns.OwnAddr, 53).String()
	return slices.DeleteFunc(servers, func(server string) bool { return server == own })
}
