package probe

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"syscall"

	"berth/internal/host/hostdns"
	"berth/internal/host/sockets"
	plaintext "berth/internal/text/plain"
)

// DNSSockets lists the sockets on a port. Only root sees their owners. Others go by whether a socket responds like berth.
func DNSSockets(ctx context.Context, h *hostdns.Host, port uint16, domain string) []sockets.Socket {
	return hostdns.InParallel(sockets.Listening(h.Root, port), func(s sockets.Socket) sockets.Socket {
		if len(s.Owners) == 0 && s.Network == "udp" && s.Addr.Addr() != hostdns.StubListener {
			if a, err := Ask(ctx, "udp", s.Addr, hostdns.LocalName(domain)); err == nil && a.Found() {
				s.Owners = []sockets.Process{{Name: "berth"}}
			}
		}
		return s
	})
}

// IsBerthFor reports whether a container's server is berth. A wildcard socket covers only this
// host's addresses, and a container's loopback is its own.
func IsBerthFor(h *hostdns.Host, list []sockets.Socket, s ContainerServer) bool {
	local := slices.ContainsFunc(h.Addresses(), func(a hostdns.Address) bool { return a.Addr == s.IP })
	if s.IP.IsLoopback() {
		local = s.ViaHost
	}
	return local && BerthAt(h, list, s.IP)
}

// BerthAt tells whether berth answers at ip.
func BerthAt(h *hostdns.Host, list []sockets.Socket, ip netip.Addr) bool {
	return slices.ContainsFunc(list, func(s sockets.Socket) bool {
		return Answers(s, netip.AddrPortFrom(ip, h.DNSPort())) && slices.ContainsFunc(s.Owners, h.IsBerth)
	})
}

// Foreign finds the socket of another program that answers at addr.
func Foreign(h *hostdns.Host, list []sockets.Socket, addr netip.AddrPort) (s sockets.Socket, ok bool) {
	for _, s := range list {
		if Answers(s, addr) && len(s.Owners) > 0 && !slices.ContainsFunc(s.Owners, h.IsBerth) {
			return s, true
		}
	}
	return s, false
}

// Answers tells whether a question to addr arrives at s.
func Answers(s sockets.Socket, addr netip.AddrPort) bool {
	if s.Addr.Port() != addr.Port() {
		return false
	}
	ip := s.Addr.Addr()
	return ip == addr.Addr() || ip.IsUnspecified() && (ip.Is6() || addr.Addr().Is4())
}

func OwnersOf(s sockets.Socket) string {
	if len(s.Owners) == 0 {
		return "a process that is not visible from here (another container or user)"
	}
	return strings.Join(plaintext.Each(s.Owners, sockets.Process.String), ", ")
}

// Bound lists the addresses on which any program has the DNS port.
func Bound(h *hostdns.Host) (addrs []netip.AddrPort) {
	for _, s := range sockets.Listening(h.Root, h.DNSPort()) {
		addrs = append(addrs, s.Addr)
	}
	slices.SortFunc(addrs, netip.AddrPort.Compare)
	return slices.Compact(addrs)
}

// WhySilent is the agent's own account of why it does not answer on port 53, or "".
func WhySilent(ctx context.Context, h *hostdns.Host) string {
	if h.Warnings == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, h.SettleTime())
	defer cancel()
	return strings.Join(h.Warnings(ctx), "; ")
}

// AgentListens reports whether an agent has its own DNS port, or port 53 at ip.
func AgentListens(h *hostdns.Host, ip netip.Addr) bool {
	return len(sockets.Listening(h.Root, hostdns.AgentPort)) > 0 || BerthAt(h, sockets.Listening(h.Root, h.DNSPort()), ip)
}

// WillBind reports whether the agent binds an address by itself, with the options that it has.
func WillBind(ctx context.Context, h *hostdns.Host, at netip.AddrPort, o Target) bool {
	own := at.Addr() == hostdns.OwnAddr
	if own && BerthAt(h, sockets.Listening(h.Root, h.DNSPort()), o.Address.Addr()) {
		return true
	}
	if h.DefaultAddrs == nil {
		return false
	}
	defaults := h.DefaultAddrs(ctx)
	return slices.Contains(defaults, at.String()) || len(defaults) > 0 && (own || at.Addr() == h.Docker0())
}

// CheckListener makes sure that berth, and no other program, answers at an address.
func CheckListener(ctx context.Context, h *hostdns.Host, at netip.AddrPort, o Target) error {
	if s, ok := Foreign(h, sockets.Listening(h.Root, at.Port()), at); ok {
		who, stop := Holder(ctx, h, s)
		return fmt.Errorf("%s is held by %s, not by berth. Either stop that (`%s`), "+
			"or let berth listen on another address (addresses.dns, with ports.dns: 53) and name it with --address, "+
			"or run berth behind it: leave berth on port 8600 and see `berth host install --mode print --address 127.0.0.1:8600`",
			at, who, stop)
	}
	_, err := Ask(ctx, "udp", at, hostdns.LocalName(o.Domain))
	if err == nil {
		return nil
	}
	hint := "start the agent first: berth agent, as root or with the right to bind port 53 (cap_net_bind_service)"
	if !errors.Is(err, syscall.ECONNREFUSED) {
		hint = "the agent may be starting, or a firewall drops the question"
	} else if why := WhySilent(ctx, h); why != "" {
		hint = why
	} else if WillBind(ctx, h, at, o) {
		hint = "the agent has not bound that address yet: repeat the command, and if that fails too, read the agent's log"
	} else if AgentListens(h, o.Address.Addr()) {
		hint = fmt.Sprintf("the agent does not listen there: add %s to addresses.dns, "+
			"set ports.dns: %d, and restart it", at.Addr(), at.Port())
	}
	return fmt.Errorf("no answer from berth at %s: %w; %s", at, err, hint)
}
