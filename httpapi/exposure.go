package httpapi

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
	"berth/internal/host/sockets"
)

// anonymousWrites says where and why other hosts can write without credentials, or is nil.
func (s *Server) anonymousWrites() error {
	addrs := s.unverifiedAddrs()
	if len(addrs) == 0 {
		return nil
	}
	cause := s.whyAnybodyWrites()
	if cause == "" {
		return nil
	}
	host := s.network.get()
	i := slices.IndexFunc(addrs, func(a netip.AddrPort) bool { return host.othersReach(a.Addr()) })
	if i < 0 || len(s.cfg.AllowWriteFrom) > 0 && !slices.ContainsFunc(s.cfg.AllowWriteFrom, host.hasOthers) {
		return nil
	}
	if addrs[i].Addr().IsUnspecified() {
		return fmt.Errorf("it listens on port %d of all addresses, and %s", addrs[i].Port(), cause)
	}
	return fmt.Errorf("it listens on %s, and %s", addrs[i], cause)
}

// unverifiedAddrs returns the TCP addresses beyond loopback that need no client certificate.
func (s *Server) unverifiedAddrs() (addrs []netip.AddrPort) {
	add := func(addr netip.AddrPort, secure bool) {
		if ip := addr.Addr().Unmap(); addr.Port() != 0 && !ip.IsLoopback() && !(secure && verifiesClients(s.cfg.TLS)) {
			addrs = append(addrs, netip.AddrPortFrom(ip, addr.Port()))
		}
	}
	for i, addr := range s.Addrs() {
		if tcp, ok := addr.(*net.TCPAddr); ok {
			add(tcp.AddrPort(), i >= len(s.cfg.Addrs))
		}
	}
	if o := s.cfg.Open; o.ToLAN() {
		add(netip.AddrPortFrom(o.LANAddr, uint16(o.Port)), false)
		add(netip.AddrPortFrom(o.LANAddr, uint16(o.TLSPort)), true)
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
func (s *Server) whyAnybodyWrites() string {
	mode := s.cfg.Store.ACLMode()
	switch mode {
	case berth.ACLOff:
		return "ACLs are off"
	case berth.ACLDryRun:
		return "ACLs are in a dry run"
	}
	secret := ""
	if s.cfg.Tokens != nil {
		secret = s.cfg.Tokens.UserToken()
	}
	// Findings must not wait for the leader, so a token counts only once this agent has it.
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	switch rights, err := s.cfg.Store.Rights(ended, secret); {
	case err != nil || !rights.AllowsAnyWrite():
		return ""
	case mode == berth.ACLAllow:
		return "acl.default_policy is allow"
	case secret != "":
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
		if engineBridge.MatchString(iface.Name) {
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

// networkCache spares each call of Findings the listing of interfaces, of which a host has one for each container.
type networkCache struct {
	mu      sync.Mutex
	network hostNetwork
	read    time.Time
}

const networkMaxAge = 10 * time.Second

func (c *networkCache) get() hostNetwork {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.read) > networkMaxAge {
		c.network, c.read = readHostNetwork(), time.Now()
	}
	return c.network
}
