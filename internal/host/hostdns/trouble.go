package hostdns

import (
	"fmt"
	"net/netip"
	"os"
	"slices"

	"berth/internal/host/sockets"
)

// What the agent can find out about the installation, often and without root.

// UsesAgent reports whether the host's own programs resolve names through the agent with these DNS addresses.
func (h *Host) UsesAgent(listening []string) bool {
	r, err := h.loadRecord()
	return err == nil && r.Phase == phaseInstalled && r.Mode != Docker && h.Trouble(listening) == nil
}

// Trouble says why programs or containers do not reach the agent, although the installation has
// sent them there. listening are the agent's DNS addresses.
func (h *Host) Trouble(listening []string) error {
	r, err := h.loadRecord()
	// The unit mounts the record too, on a host that is itself a container with its own resolv.conf.
	if err != nil || r.Phase != phaseInstalled || h.inContainer() && h.isMounted(resolvConf) {
		return nil
	}
	var asked []netip.AddrPort
	if at, err := netip.ParseAddrPort(r.Address); err == nil && r.Mode != Docker {
		servers := readStub(h.follow(resolvConf)).servers
		if len(servers) == 0 || servers[0] != at.Addr() && servers[0] != stubListener {
			return fmt.Errorf("%s no longer names berth (%s) first", resolvConf, at.Addr())
		}
		asked = append(asked, at)
	}
	servers := h.installedDockerServers(r)
	for _, a := range h.addrs() { // a stopped Docker may have no bridge
		if len(servers) > 0 && a.Addr.String() == servers[0] {
			asked = append(asked, netip.AddrPortFrom(a.Addr, h.port()))
		}
	}
	for _, at := range asked {
		covers := func(text string) bool {
			own, _ := netip.ParseAddrPort(text)
			return answers(sockets.Socket{Addr: own}, at)
		}
		if !slices.ContainsFunc(listening, covers) {
			return fmt.Errorf("queries go to %s, where berth does not listen", at)
		}
	}
	return nil
}

// Fallbacks returns the servers behind the first one in resolv.conf, if that is on this host and they are not.
func (h *Host) Fallbacks() []netip.Addr {
	servers := readStub(h.follow(resolvConf)).servers
	if len(servers) == 0 || !sockets.IsHost(servers[0]) {
		return nil
	}
	return slices.DeleteFunc(servers, sockets.IsHost)
}

// dockerPIDFile is written when dockerd starts. Unlike its process, every user may look at it.
const dockerPIDFile = "/run/docker.pid"

// DockerAwaitsRestart reports whether dockerd has run since before the installation made berth the
// resolver of containers. It reads that setting only when it starts.
func (h *Host) DockerAwaitsRestart() bool {
	r, err := h.loadRecord()
	if err != nil || !r.changes(daemonJSON) {
		return false
	}
	pid, err := os.Stat(h.path(dockerPIDFile))
	return err == nil && pid.ModTime().Before(r.Installed)
}
