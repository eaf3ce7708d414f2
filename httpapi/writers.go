package httpapi

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"

	"berth/httpapi/internal/web"
)

// headerClient has the address of a client whose write is for the agent of another node.
const headerClient = "X-Berth-Client"

const textRestricted = "Access is restricted: http_config.allow_write_http_from of "

// mayWrite reports whether http_config.allow_write_http_from has an address.
func (s *Server) mayWrite(addr netip.Addr) bool {
	return len(s.cfg.AllowWriteFrom) == 0 ||
		slices.ContainsFunc(s.cfg.AllowWriteFrom, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// admitWriter applies allow_write_http_from, at the agent that was asked and at the one that node= names.
func (c *request) admitWriter() error {
	switch {
	case web.IsRead(c.Request.Method), c.row.path == pathLogin: // a client that may only read must sign in, too
	case c.Local && c.MayOnlyRead():
		return web.StatusError(http.StatusForbidden, textRestricted+"this agent does not have the address of this client")
	case c.Arrived():
		addr, err := netip.ParseAddr(c.RequestHeader(headerClient))
		if c.s.mayWrite(addr) {
			return nil
		}
		what := "does not have " + addr.String()
		if err != nil {
			what = "needs the client's address, which the agent that was asked does not send"
		}
		return web.StatusError(http.StatusForbidden,
			fmt.Sprintf("%s%q %s; send the request to that agent", textRestricted, c.s.cfg.Self.NodeName, what))
	}
	return nil
}

// clientAsSeenElsewhere returns the address from which the client would reach another host. This
// host's loopback addresses and Docker networks are not those of the other one.
func (c *request) clientAsSeenElsewhere() netip.Addr {
	client := web.RemoteAddr(c.Request)
	host, _ := netip.ParseAddr(c.s.cfg.Store.LocalMember().Addr) // without one, the write is refused there
	if host.IsLoopback() && client.IsValid() {                   // all agents are on this machine
		return client
	}
	listener, _ := c.Ctx.Value(http.LocalAddrContextKey).(*net.TCPAddr)
	switch {
	case !client.IsValid(), client.IsLoopback(),
		listener != nil && listener.AddrPort().Addr().Unmap().WithZone("") == client,
		c.s.cfg.networksOf(client) != "":
		return host.Unmap()
	}
	return client
}
