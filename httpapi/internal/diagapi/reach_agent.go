package diagapi

import (
	"net"
	"net/http"
	"net/netip"

	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/serviceurl"
)

// agentAddresses returns where the programs of a snippet find this agent. It starts from the address at which the
// request has arrived, not from the browser's URL: behind a mapped port or a tunnel, only the API is forwarded.
func (h *Handlers) agentAddresses(c *web.Call) *serviceurl.Agent {
	agent := &serviceurl.Agent{HTTPS: c.Request.TLS != nil}
	arrived := netip.AddrFrom4([4]byte{127, 0, 0, 1})
	if local, ok := c.Request.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); ok {
		arrived = local.AddrPort().Addr().Unmap()
		agent.HTTP = netip.AddrPortFrom(arrived, local.AddrPort().Port())
	}
	if h.cfg.DNSListeners != nil {
		listeners, resolver := h.cfg.DNSListeners()
		agent.DNS, agent.Resolver = listenerAt(listeners, arrived), resolver
	}
	if h.cfg.Bridges != nil && (c.Rights.Off || c.Rights.Allows(acl.Agent, acl.Read, h.cfg.NodeName)) {
		agent.Bridges = h.cfg.Bridges()
	}
	return agent
}

// listenerAt returns the listener that serves an IP address, or else the first one.
func listenerAt(listeners []string, ip netip.Addr) (first netip.AddrPort) {
	for _, text := range listeners {
		at, err := netip.ParseAddrPort(text)
		switch {
		case err != nil:
		case at.Addr() == ip, at.Addr().IsUnspecified() && at.Addr().Is4() == ip.Is4():
			return netip.AddrPortFrom(ip, at.Port())
		case !first.IsValid():
			first = at
		}
	}
	return first
}
