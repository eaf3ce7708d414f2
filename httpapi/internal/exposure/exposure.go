// Package exposure finds out whether other hosts can write to the API without credentials.
package exposure

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/host/sockets"
)

// API is how the API is served now.
type API struct {
	Listeners      []Listener
	TLS            *tls.Config // of the secure ones
	AllowWriteFrom []netip.Prefix
	DefaultToken   string
	Store          interface {
		ACLMode() string
		Rights(ctx context.Context, secret string) (*acl.Rights, error)
	}
}

// Listener is a TCP address of the API. One without a port is off.
type Listener struct {
	Addr   netip.AddrPort
	Secure bool
}

// AnonymousWrites says where and why other hosts can write without credentials, or is nil.
func (d *Detector) AnonymousWrites(api API) error {
	addrs := api.unverifiedAddrs()
	if len(addrs) == 0 {
		return nil
	}
	cause := api.whyAnybodyWrites()
	if cause == "" {
		return nil
	}
	host := d.host()
	i := slices.IndexFunc(addrs, func(a netip.AddrPort) bool { return host.othersReach(a.Addr()) })
	if i < 0 || len(api.AllowWriteFrom) > 0 && !slices.ContainsFunc(api.AllowWriteFrom, host.hasOthers) {
		return nil
	}
	if addrs[i].Addr().IsUnspecified() {
		return fmt.Errorf("it listens on port %d of all addresses, and %s", addrs[i].Port(), cause)
	}
	return fmt.Errorf("it listens on %s, and %s", addrs[i], cause)
}

// unverifiedAddrs returns the TCP addresses beyond loopback that need no client certificate.
func (api API) unverifiedAddrs() (addrs []netip.AddrPort) {
	for _, l := range api.Listeners {
		if ip := l.Addr.Addr().Unmap(); l.Addr.Port() != 0 && !ip.IsLoopback() && !(l.Secure && verifiesClients(api.TLS)) {
			addrs = append(addrs, netip.AddrPortFrom(ip, l.Addr.Port()))
		}
	}
	return addrs
}

// verifiesClients asks for the settings that a client would get now, because a reload changes them.
func verifiesClients(c *tls.Config) bool {
	if c.GetConfigForClient != nil {
		if current, err := c.GetConfigForClient(new(tls.ClientHelloInfo)); err == nil && current != nil {
			c = current
		}
	}
	return c.ClientAuth == tls.RequireAndVerifyClientCert
}

// whyAnybodyWrites names what permits some write to a request without a token, or is "".
func (api API) whyAnybodyWrites() string {
	mode := api.Store.ACLMode()
	switch mode {
	case berth.ACLOff:
		return "ACLs are off"
	case berth.ACLDryRun:
		return "ACLs are in a dry run"
	}
	// Findings must not wait for the leader, so a token counts only once this agent has it.
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	switch rights, err := api.Store.Rights(ended, api.DefaultToken); {
	case err != nil || !rights.AllowsAnyWrite():
		return ""
	case mode == berth.ACLAllow:
		return "acl.default_policy is allow"
	case api.DefaultToken != "":
		return "the agent's default token has write permissions"
	}
	return "the anonymous token has write permissions"
}

// hostNetwork tells this host and its containers from other hosts.
type hostNetwork struct {
	own     []netip.Addr
	bridges []netip.Prefix // subnets of the engine's networks
	// contained is set in a container with a network of its own, which cannot see where its ports are published.
	contained bool
}

func readHostNetwork() hostNetwork {
	n := hostNetwork{own: sockets.HostAddrs()}
	interfaces, _ := net.Interfaces() // without them there are no bridges
	for _, iface := range interfaces {
		if sockets.IsEngineBridge(iface.Name) {
			for _, p := range sockets.Prefixes(iface.Addrs()) {
				n.bridges = append(n.bridges, p.Masked())
			}
		}
	}
	// A host's VLAN looks like a container's link, but only a host has the engine's bridges.
	n.contained = len(n.bridges) == 0 && len(sockets.ContainerLinks()) > 0
	return n
}

// othersReach reports whether other hosts have a route to a listener on ip.
func (n hostNetwork) othersReach(ip netip.Addr) bool {
	outward := func(ip netip.Addr) bool {
		return ip.IsGlobalUnicast() && !slices.ContainsFunc(n.bridges, func(p netip.Prefix) bool { return p.Contains(ip) })
	}
	return !n.contained && (outward(ip) || ip.IsUnspecified() && slices.ContainsFunc(n.own, outward))
}

// hasOthers reports whether a network has addresses besides those of this host and its containers.
func (n hostNetwork) hasOthers(network netip.Prefix) bool {
	within := func(p netip.Prefix) bool { return p.Bits() <= network.Bits() && p.Contains(network.Addr()) }
	return !within(loopback) && !slices.ContainsFunc(n.bridges, within) &&
		!(network.IsSingleIP() && (network.Addr().IsLoopback() || slices.Contains(n.own, network.Addr())))
}

var loopback = netip.MustParsePrefix("127.0.0.0/8")

// Detector remembers the interfaces, of which a host has one for each container. The zero value is ready.
type Detector struct {
	mu      sync.Mutex
	network hostNetwork
	read    time.Time
}

const networkMaxAge = 10 * time.Second

func (d *Detector) host() hostNetwork {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.read) > networkMaxAge {
		d.network, d.read = readHostNetwork(), time.Now()
	}
	return d.network
}
