package hostdns

import "testing"

func TestInstall_NamesWhatHoldsThePort(t *testing.T) {
	const stopPihole = "(`docker update --restart no pihole && docker stop pihole`)"
	for _, c := range []struct{ process, cgroup, want string }{
		{"docker-proxy", "/system.slice/docker.service", stopPihole},
		{"dockerd", "/system.slice/docker.service", stopPihole}, // without the userland proxy
		{"pihole-FTL", "/system.slice/docker-c0ffee.scope", stopPihole},
		{"systemd-resolve", "/system.slice/systemd-resolved.service", "(`systemctl disable --now systemd-resolved`)"},
		{"dnsmasq", "/user.slice/user-0.slice/user@0.service/app.slice/a.scope", "(`kill 77`)"},
	} {
		b := newBench(t)
		b.Port = 53
		b.write("/proc/net/udp", procNet("00000000:0035 07 11"))
		b.process(77, c.process, 11)
		b.write("/proc/77/cgroup", "0::"+c.cgroup+"\n")
		b.runner.reply["docker "+localEngine+" container"] = func([]string) (string, error) {
			return `[{"Id": "bad", "Name": "/other", "NetworkSettings": {"Ports": {"53/udp": [{"HostPort": "5353"}]}}},
				{"Id": "c0ffee", "Name": "/pihole", "NetworkSettings": {"Ports": {"53/udp": [{"HostPort": "53"}]}}}]`, nil
		}
		wantError(t, b.install(Options{}), c.want)
	}
}
