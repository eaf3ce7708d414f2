package httpapi

import (
	"cmp"
	"net"
	"strconv"

	"berth/internal/client"
)

// uiAddresses says where a browser gets the UI. Other hosts are sent to HTTPS if there is such a listener.
func (s *Server) uiAddresses() client.Login {
	out := client.Login{Server: s.cfg.Self.Server, Host: s.cfg.Store.LocalMember().Addr}
	url := func(secure bool, host string, port int) string {
		scheme := "http://"
		if secure {
			scheme = "https://"
		}
		return scheme + net.JoinHostPort(host, strconv.Itoa(port))
	}
	for i, addr := range s.Addrs() {
		tcp, ok := addr.(*net.TCPAddr)
		if !ok {
			continue
		}
		secure, local, remote := i >= len(s.cfg.Addrs), tcp.IP.String(), tcp.IP.String()
		if tcp.IP.IsUnspecified() {
			local, remote = "127.0.0.1", out.Host
		}
		if out.Local == "" && (tcp.IP.IsLoopback() || tcp.IP.IsUnspecified()) {
			out.Local = url(secure, local, tcp.Port)
		}
		if s.cfg.UIForAll && !tcp.IP.IsLoopback() {
			out.Remote = url(secure, remote, tcp.Port)
		}
	}
	if o := s.cfg.Open; o.ToLAN() {
		out.Remote = url(o.TLSPort > 0, o.LANAddr.String(), cmp.Or(o.TLSPort, o.Port))
	}
	return out
}
