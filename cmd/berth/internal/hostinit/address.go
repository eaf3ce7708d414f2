package hostinit

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"berth/cmd/berth/internal/hostinit/internal/conffile"
	"berth/cmd/berth/internal/hostinit/internal/portcheck"
	"berth/daemon/options"
	"berth/internal/datadir/lastaddr"
	"berth/internal/host/sockets"
)

// parseAdvertise reads an IP address, or the name of an interface. It returns the zero address
// for "".
func parseAdvertise(text string) (netip.Addr, error) {
	if text == "" {
		return netip.Addr{}, nil
	}
	ip, err := netip.ParseAddr(strings.Trim(text, "[]"))
	if err != nil {
		if ip = interfaceAddr(text); !ip.IsValid() {
			return ip, fmt.Errorf("-advertise %q: use an IP address without a port, "+
				"or an interface that has one", text)
		}
	}
	if !ip.IsGlobalUnicast() {
		return ip, fmt.Errorf("-advertise %s: other hosts cannot reach that address", ip)
	}
	return ip.Unmap(), nil
}

// interfaceAddr prefers IPv4, as the agent does.
func interfaceAddr(name string) (found netip.Addr) {
	for _, prefix := range sockets.InterfacePrefixes(name) {
		ip := prefix.Addr()
		if ip.IsGlobalUnicast() && (!found.IsValid() || ip.Is4() && found.Is6()) {
			found = ip
		}
	}
	return found
}

// withAddress settles the address for other hosts, and returns the resulting configuration.
// routed is the address by which this host reaches the cluster, if that is known. An address
// that the agent would choose itself is not written down, so that it follows DHCP.
func (h *host) withAddress(f conffile.Text, routed netip.Addr) (conffile.Text, *options.Config, error) {
	want, err := parseAdvertise(h.Advertise)
	if err != nil {
		return f, nil, err
	}
	cfg, err := h.load(f)
	if !want.IsValid() && routed.IsGlobalUnicast() &&
		(err != nil || cfg.Addrs.Chosen && cfg.Addrs.Advertise != routed) {
		want = routed
	}
	if want.IsValid() {
		f = f.With("advertise_addr", want.String())
		if bind := h.cfg.Addrs.Bind; !bind.IsUnspecified() && bind != want {
			if sockets.IsHost(want) {
				f = f.With("bind_addr", want.String())
			} else if bind.IsLoopback() || h.file == h.file.With("bind_addr", bind.String()) { // init wrote it
				f = f.With("bind_addr", "0.0.0.0")
			}
		}
		cfg, err = h.load(f)
	}
	if err == nil && h.shouldBind(cfg) {
		f = f.With("bind_addr", cfg.Addrs.Advertise.String())
		cfg, err = h.load(f)
	}
	switch {
	case err != nil:
		const ofAgent = "set bind_addr or advertise_addr to the one that other hosts reach"
		return f, nil, errors.New(strings.ReplaceAll(err.Error(), ofAgent, portcheck.AdvertiseRemedy))
	case cfg.Addrs.Advertise.IsLoopback() && !routed.IsLoopback() && !h.machine.loopback:
		return f, nil, fmt.Errorf("the configuration has the address %s, which only this host "+
			"reaches: %s", cfg.Addrs.Advertise, portcheck.AdvertiseRemedy)
	case !sockets.IsHost(cfg.Addrs.Advertise):
		h.say("Warning: %s is no address of this host. That works only if NAT forwards berth's ports.",
			cfg.Addrs.Advertise)
	}
	return f, cfg, nil
}

// shouldBind reports whether the agent is to listen only on its advertised address. That pins the address, so it needs the
// user's choice, or a VPN's address, which DHCP does not change. A repeated run without -advertise closes no port.
func (h *host) shouldBind(cfg *options.Config) bool {
	iface, _ := cfg.AdvertisedOn() // unknown: not a tunnel
	if lastaddr.IsTunnel(iface) {
		return portcheck.CanBindAdvertised(cfg) && (h.Advertise != "" || h.file == "")
	}
	_, exposed := portcheck.ExposedOn(cfg)
	return exposed && h.Advertise != ""
}
