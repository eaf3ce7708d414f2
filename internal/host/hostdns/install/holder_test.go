package install

import (
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/probe"
	"berth/internal/testkit/testutil"
)

func TestInstall_NamesWhatHoldsThePort(t *testing.T) {
	const stopPihole = "(`docker update --restart no pihole && docker stop pihole`)"
	for _, c := range []struct{ process, cgroup, want string }{
		{"docker-proxy", "/system.slice/docker.service", stopPihole},
		{"dockerd", "/system.slice/docker.service", stopPihole}, // without the userland proxy
		{"pihole-FTL", "/system.slice/docker-c0ffee.scope", stopPihole},
		{"systemd-resolve", "/system.slice/systemd-resolved.service", "(`systemctl disable --now systemd-resolved`)"},
		{"dnsmasq", "/user.slice/user-0.slice/user@0.service/app.slice/a.scope", "(`kill 77`)"},
	} {
		b := hosttest.New(t)
		b.Port = 53
		b.Write("/proc/net/udp", hosttest.ProcNet("00000000:0035 07 11"))
		b.Process(77, c.process, 11)
		b.Write("/proc/77/cgroup", "0::"+c.cgroup+"\n")
		b.Programs.Reply["docker "+probe.LocalEngine+" container"] = func([]string) (string, error) {
			return `[{"Id": "bad", "Name": "/other", "NetworkSettings": {"Ports": {"53/udp": [{"HostPort": "5353"}]}}},
				{"Id": "c0ffee", "Name": "/pihole", "NetworkSettings": {"Ports": {"53/udp": [{"HostPort": "53"}]}}}]`, nil
		}
		hosttest.WantError(t, installYes(b, Options{}), c.want)
	}
}

// TestInstall_PortHeld: the error names the process on the port, and the remedy.
func TestInstall_PortHeld(t *testing.T) {
	for _, local := range []string{"0100007F", "00000000"} {
		b := hosttest.New(t)
		b.Port = 53
		b.Write("/proc/net/udp", hosttest.ProcNet(local+":0035 07 11"))
		b.Process(77, "dnsmasq", 11)
		b.Write("/proc/77/cgroup", "0::/system.slice/dnsmasq.service\n")
		hosttest.WantError(t, installYes(b, Options{}), "127.0.0.1:53 is held by dnsmasq (pid 77)", "--address", "8600", "systemctl disable --now dnsmasq")
		testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
	}
}
