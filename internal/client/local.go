package client

import (
	"io/fs"
	"net/netip"
	"net/url"
	"os"
	"strconv"
	"strings"

	"berth/internal/host/sidecar"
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

// startAdvice says how to start this host's agent. Beside a unit, `berth agent` would lack its user and configuration.
func startAdvice(root fs.FS) string {
	if _, err := fs.Stat(root, "run/systemd/system"); err == nil {
		for _, dir := range []string{"etc", "lib", "usr/lib", "usr/local/lib"} {
			if _, err := fs.Stat(root, dir+"/systemd/system/berth.service"); err == nil {
				return "start it with `sudo systemctl start berth`"
			}
		}
	}
	if _, err := fs.Stat(root, strings.TrimPrefix(sidecar.Socket, "/")); err == nil {
		return "start or restart its container; `" + sidecar.Logs + "` says why it is down"
	}
	return "start one with `berth agent`"
}
