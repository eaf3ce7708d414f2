//go:build hosts

package hosts

import (
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestRootOnly has files of other users where root expects its own.
func TestRootOnly(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	l.BuildPackage()
	lab.Must(t, "cp", "packaging/service.sh", l.Shared)
	l.RunHost(1, "postinst", func(l *lab.Lab, h *lab.Host) {
		copiesOnlyRoots(l.T, h, "dpkg -i /shared/berth_*.deb")
	})
	l.RunHost(2, "service.sh", func(l *lab.Lab, h *lab.Host) { copiesOnlyRoots(l.T, h, "sh /shared/service.sh upgrade /usr") })
	l.RunHost(3, "program", func(l *lab.Lab, h *lab.Host) {
		h.Sh(installPackage + "; berth init; chown berth /usr/bin/berth")
		h.Sh("berth host install -yes >log; grep 'can write /usr/bin/berth' log; " + bothNames + "; ! grep -r /usr/bin/berth /etc/systemd/system")
		h.Sh("chown root /usr/bin/berth; berth host install -yes; systemctl is-active berth-standby")
	})
}

func copiesOnlyRoots(t *testing.T, h *lab.Host, upgrade string) {
	h.Sh(installPackage)
	for change, want := range map[string]string{
		"true":                              "host-dns.json:{} host-upstreams.conf:#",
		"touch sidecar.sock":                "host-dns.json:{} host-upstreams.conf:#",
		"chown berth host-upstreams.conf":   "host-dns.json:{}",
		"echo kept >$copy/host-dns.json":    "host-dns.json:kept",
		"chown berth host-dns.json":         "",
		"chmod 666 host-dns.json":           "",
		"ln -sf $PWD/node-id host-dns.json": "",
	} {
		got := h.Sh(`copy=/var/lib/berth-host-dns; cd /var/lib/berth; rm -rf host-dns.json host-upstreams.conf sidecar.sock $copy; mkdir $copy
			echo {} >host-dns.json; echo '#' >host-upstreams.conf; ` + change + "; " + upgrade + " >/dev/null 2>&1; cd $copy; grep -R . | sort | xargs")
		testutil.Equal(t, change+": "+got, change+": "+want)
	}
}
