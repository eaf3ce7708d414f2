package options

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"berth/internal/datadir/lastaddr"
	"berth/internal/testkit/testutil"
)

func TestLoad_AdvertiseOnAHostWithAPast(t *testing.T) {
	for name, c := range map[string]struct{ before, now, want string }{
		"new tunnel":        {"eth0=10.0.0.1", "wg0=10.8.0.1 eth0=10.0.0.1", "10.0.0.1"},
		"public stays":      {"eth0=192.0.2.1", "eth0=192.0.2.1 eth1=10.8.0.1", "192.0.2.1"},
		"floating address":  {"eth0=10.0.0.1", "eth0=10.0.0.9 eth0=10.0.0.1", "10.0.0.1"},
		"new lease":         {"eth0=10.0.0.1", "eth1=10.8.0.1 eth0=10.0.0.2", "10.0.0.2"},
		"renamed interface": {"eth0=10.0.0.1", "wg0=10.8.0.1 ens3=10.0.0.2", "10.0.0.2"},
		"late lease":        {"eth0=10.0.0.1", "wg0=10.8.0.1 eth0=fd77::1", "no longer has"},
		"tunnel is back":    {"wg0=192.0.2.1", "eth0=192.0.2.1 wg0=10.8.0.1", "10.8.0.1"},
		"all is new":        {"eth0=10.0.0.1", "ens3=10.1.0.1 ens4=10.2.0.1", "several private"},
		"IPv6 stays":        {"eth0=fd77::1", "eth0=fd77::1 eth1=10.8.0.1", "fd77::1"},
		"on two interfaces": {"", "eth0=10.0.0.1 eth1=10.0.0.1", "10.0.0.1"},
		"public, Tailscale": {"", "eth0=192.0.2.1 tailscale0=100.64.0.7", "100.64.0.7"},
		"LAN, Tailscale":    {"", "tailscale0=100.64.0.7 eth0=10.0.0.1", "10.0.0.1"},
		"Tailscale is new":  {"eth0=192.0.2.1", "eth0=192.0.2.1 tailscale0=100.64.0.7", "192.0.2.1"},
		"two VPNs":          {"", "wt0=100.127.0.1 tailscale0=100.64.0.7", "several private"},
		"IPv6 only":         {"", "docker0=172.17.0.1 clat=192.0.0.1 eth0=2001:db8::1", "2001:db8::1"},
		"unique local":      {"", "eth0=fe80::1 eth0=2001:db8::1 eth0=fd77::1", "fd77::1"},
		"several IPv6":      {"", "eth0=fd77::1 eth1=fd78::1", "several private IPv6"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if iface, ip, ok := strings.Cut(c.before, "="); ok {
				testutil.NoError(t, lastaddr.Save(dir, netip.MustParseAddr(ip), iface, false))
			}
			var now host
			for pair := range strings.FieldsSeq(c.now) {
				iface, ip, _ := strings.Cut(pair, "=")
				now.addrs = append(now.addrs, addr(iface, ip))
			}
			src := sources(t, nil, "-data-dir", dir)
			src.Host = now
			cfg, err := Load(src)
			if net.ParseIP(c.want) != nil {
				testutil.NoError(t, err)
				testutil.Equal(t, cfg.Addrs.Advertise.String(), c.want)
			} else if !strings.Contains(fmt.Sprint(err), c.want) {
				t.Fatalf("got %v, want %q", err, c.want)
			}
		})
	}
}
