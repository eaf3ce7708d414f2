//go:build hosts

package hosts

import (
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestOwnAddress_ComesBack has systemd-networkd 257 remove what it takes for foreign: berth's unreachable route if it
// manages any interface, and berth's address if it manages lo.
func TestOwnAddress_ComesBack(t *testing.T) {
	testutil.Long(t)
	const intact = `ip address show lo | grep -F 169.254.53.1; ip route show type unreachable | grep -F 169.254.53.1
		for name in example.com consul.service.consul; do docker run --rm -v /usr:/usr:ro glibc getent hosts $name; done`
	l := lab.New(t)
	l.UseDebian13()
	l.BuildPackage()
	for i, c := range []struct{ link, deleted string }{{"eth0", "unreachable"}, {"lo", "inet"}} {
		l.RunHost(i+1, c.link, func(_ *lab.Lab, h *lab.Host) {
			address := map[string]string{"eth0": h.IP + "/24", "lo": "192.0.2.1/32"}[c.link]
			h.Sh(installPackage + "; berth init -yes\n" + intact)
			h.Sh(`systemd-run -u changes -p Type=exec ip monitor address route
				printf '[Match]\nName=` + c.link + `\n[Network]\nAddress=` + address + `\n' >/etc/systemd/network/10-test.network
				systemctl -q mask systemd-networkd-wait-online; systemctl -q enable --now systemd-networkd`)
			h.Await("journalctl -u changes | grep 'Deleted.*" + c.deleted + " 169.254.53.1'")
			h.Await(intact)

			h.Reboot()
			h.Await("networkctl list " + c.link + " | grep configured\n" + intact)

			h.Sh("berth host uninstall; systemctl stop berth; " + startDocker)
			h.Reboot()
			h.Sh("getent hosts example.com; ! { ip address; ip route; } | grep -F 169.254.53.1")
		})
	}
}
