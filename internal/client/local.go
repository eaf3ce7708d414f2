package client

import (
	"net/netip"
	"net/url"
	"os"
	"strconv"
	"strings"

	"berth/internal/host/sockets"
)

// LocalPort reports whether the agent's address is on this host, and its port: 0 if it names none.
func (c *Client) LocalPort() (port uint16, local bool) {
	if strings.HasPrefix(c.address, "unix://") {
		return 0, true
	}
	u, err := url.Parse(c.base)
	if err != nil {
		return 0, false
	}
	n, _ := strconv.ParseUint(u.Port(), 10, 16)
	if ip, err := netip.ParseAddr(u.Hostname()); err == nil {
		return uint16(n), sockets.IsHost(ip)
	}
	self, _ := os.Hostname()
	return uint16(n), u.Hostname() == "localhost" || u.Hostname() == self
}
