package daemon

import (
	"net/netip"
	"slices"

	"berth/daemon/internal/dnsport"
	"berth/daemon/options"
	"berth/dnsproxy"
	"berth/internal/host/hostdns"
	"berth/internal/host/sockets"
)

const port53Denied = "berth may not bind port 53, and answers DNS only on port 8600: " +
	sockets.LowPortRemedy + ". If port 8600 is enough, set ports.dns: 8600"

// openPort53 prepares the default listeners on port 53. A configured port needs no guard.
// dir is where berth may write, if anywhere.
func (d *daemon) openPort53(dir string) {
	if d.cfg.Addrs.DNSDenied {
		d.part("dns").Warn(port53Denied)
	}
	if len(d.cfg.Addrs.DNSOptional) == 0 {
		return
	}
	d.port53 = dnsport.New(dnsport.Config{
		Log: d.part("dns"), Dir: dir, Granted: new(hostdns.Host).Granted,
		OnBridge: func(ip netip.Addr) bool { // also while the bridge is down
			return ip != d.cfg.Addrs.Advertise || options.InterfaceHas("docker0", ip)
		},
	})
}

// listenDNS makes a DNS server that leaves port 53 to the program that has held it.
func (d *daemon) listenDNS(c dnsproxy.Config) (*dnsproxy.Server, error) {
	if d.sockets != nil {
		c.Sockets = d.sockets
	}
	if d.port53 != nil {
		c.Guard = d.port53
		// By name too: the bridge has another address after a change of Docker's bip.
		c.OptionalAddrs = append(slices.Clone(c.OptionalAddrs), "docker0:53")
	}
	return dnsproxy.New(c)
}

// port53Warnings says why the agent lacks its default listeners on port 53.
func (d *daemon) port53Warnings() []string {
	if d.cfg.Addrs.DNSDenied {
		return []string{port53Denied}
	}
	if d.port53 == nil {
		return nil
	}
	warnings := d.port53.Warnings()
	if len(warnings) == 0 && !slices.Contains(d.dns.Addrs(), "127.0.0.1:53") {
		return []string{"berth could not bind port 53 of 127.0.0.1: its log has the cause and the remedy"}
	}
	return warnings
}

func (d *daemon) dnsWarnings() []string {
	warnings := d.port53Warnings()
	if c := d.cfg.DNS.Forward; len(c.Upstreams) == 0 {
		warnings = append(warnings, hostdns.UpstreamsWarnings(c.ResolvConf)...)
	}
	if err := d.docker.BridgesError(); err != nil {
		warnings = append(warnings, err.Error())
	}
	return warnings
}
