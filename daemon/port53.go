package daemon

import (
	"net/netip"
	"slices"

	"berth/daemon/internal/dnsport"
	"berth/daemon/options"
	"berth/dnsproxy"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/sockets"
	"berth/internal/problems"
)

var (
	port53Denied = problems.Finding{
		Kind:   problems.KindPort53,
		Remedy: "Grant that, or set `ports: {dns: 8600}` if that port is enough. Then restart berth.",
		Why:    "berth may not bind port 53, and answers DNS only on port 8600: " + sockets.LowPortRemedy,
	}
	port53Failed = problems.Finding{
		Kind: problems.KindPort53, Remedy: "Its log has the cause and the remedy.",
		Why: "berth could not bind port 53 of 127.0.0.1",
	}
)

// openPort53 prepares the default listeners on port 53. A configured port needs no guard.
// dir is where berth may write, if anywhere.
func (d *daemon) openPort53(dir string) {
	if d.cfg.Addrs.DNSDenied {
		d.part("dns").Warn(port53Denied.String())
	}
	if len(d.cfg.Addrs.DNSOptional) == 0 {
		return
	}
	d.port53 = dnsport.New(dnsport.Config{
		Log: d.part("dns"), Dir: dir, Granted: func(ip netip.Addr) bool { return record.Granted(new(hostdns.Host), ip) },
		OnBridge: func(ip netip.Addr) bool { // also while the bridge is down
			return ip != d.cfg.Addrs.Advertise || options.InterfaceHas("docker0", ip)
		},
	})
}

// listenDNS makes a DNS server that leaves port 53 to the program that has held it.
func (d *daemon) listenDNS(c dnsproxy.Config) (*dnsproxy.Server, error) {
	c.Sockets = d.socketStore()
	if hasPort53(d.cfg) { // the address exists only if `berth host install` has added it
		c.OptionalAddrs = append(slices.Clone(c.OptionalAddrs), hostdns.OwnAddr.String()+"/32:53")
	}
	if d.port53 != nil {
		c.Guard = d.port53
		// By name too: the bridge has another address after a change of Docker's bip.
		c.OptionalAddrs = append(slices.Clone(c.OptionalAddrs), "docker0:53")
	}
	return dnsproxy.New(c)
}

// port53Findings says why the agent lacks its default listeners on port 53.
func (d *daemon) port53Findings() []problems.Finding {
	if d.cfg.Addrs.DNSDenied {
		return []problems.Finding{port53Denied}
	}
	if d.port53 == nil {
		return nil
	}
	left := d.port53.Findings()
	if len(left) == 0 && !slices.Contains(d.dns.Addrs(), "127.0.0.1:53") {
		return []problems.Finding{port53Failed}
	}
	return left
}
