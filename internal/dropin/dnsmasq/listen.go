package dnsmasq

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Listen says where dnsmasq answers.
type Listen struct {
	Port  int  // 0: nowhere
	Given bool // the files have a directive about it
	// LocalOnly admits only clients in the subnets of this host.
	LocalOnly bool
	// ForwardsToAgent reports that a server line names Agent.Port, so that the files do not mean
	// that port when they say where to listen.
	ForwardsToAgent bool

	addrs              []netip.Addr
	interfaces, except []string
	hostOnly           bool
}

// Addrs returns ip:port for each listener on a host with these addresses. Those of listen-address
// are included even if the host lacks them now.
func (l *Listen) Addrs(host []InterfaceAddr) (out []string) {
	if l.Port == 0 {
		return nil
	}
	add := func(ip netip.Addr) {
		text := netip.AddrPortFrom(ip, uint16(l.Port)).String()
		if !ip.IsUnspecified() && !slices.Contains(out, text) {
			out = append(out, text)
		}
	}
	for _, ip := range l.addrs {
		add(ip)
	}
	for _, a := range host {
		if ip := a.Prefix.Addr(); l.wants(a) && (ip.Is4() || !ip.IsLinkLocalUnicast()) {
			add(ip)
		}
	}
	return out
}

func (l *Listen) wants(a InterfaceAddr) bool {
	ip := a.Prefix.Addr()
	wildcard := func(w netip.Addr) bool { return w.IsUnspecified() && w.Is4() == ip.Is4() }
	switch {
	case a.matches(l.except...):
		return false
	case len(l.interfaces) > 0: // listen-address=0.0.0.0 does not widen these
		return a.Name == "lo" || a.matches(l.interfaces...)
	}
	return len(l.addrs) == 0 || slices.ContainsFunc(l.addrs, wildcard)
}

// finish applies local-service, which counts only if nothing else says where to listen.
func (l *Listen) finish() {
	if len(l.addrs)+len(l.interfaces)+len(l.except) > 0 {
		l.LocalOnly = false
	} else if l.hostOnly {
		l.interfaces = []string{"lo"}
	}
}

func (p *parser) port(l line) (err error) {
	p.Listen.Given = true
	if p.Listen.Port, err = parseNumber(l.value(), maxUint16); err == nil && p.Listen.Port == 0 {
		p.warn(p.at, "port=0 turns dnsmasq's DNS off, so berth opens no port in its place")
	}
	return err
}

func (p *parser) listenAddress(l line) error {
	p.Listen.Given = true
	for _, text := range l.fields() {
		ip, err := parseAddr(text)
		if err != nil {
			return err
		}
		p.Listen.addrs = append(p.Listen.addrs, ip.Unmap())
	}
	return nil
}

func (p *parser) listenInterface(l line) error {
	p.Listen.Given = true
	p.Listen.interfaces = append(p.Listen.interfaces, l.fields()...)
	return nil
}

func (p *parser) exceptInterface(l line) error {
	p.Listen.Given = true
	p.Listen.except = append(p.Listen.except, l.fields()...)
	return nil
}

func (p *parser) localService(l line) error {
	p.Listen.Given = true
	switch strings.TrimSpace(l.value()) {
	case "", "net":
		p.Listen.LocalOnly = true
	case "host":
		p.Listen.hostOnly = true
	default:
		return fmt.Errorf("%q is neither net nor host", l.value())
	}
	return nil
}
