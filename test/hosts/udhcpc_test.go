//go:build hosts

package hosts

import (
	"cmp"
	"os"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// udhcpcScript stands in for Alpine's: it sources the same file, honours the same variables, and renames its result.
const udhcpcScript = `#!/bin/sh
RESOLV_CONF=/etc/resolv.conf
[ ! -f /etc/udhcpc/udhcpc.conf ] || . /etc/udhcpc/udhcpc.conf
case $1:$RESOLV_CONF:$NO_DNS in bound:/*: | renew:/*:)
	{ echo "search $domain"; printf 'nameserver %s\n' $dns; } >"$RESOLV_CONF.$$"
	mv "$RESOLV_CONF.$$" "$RESOLV_CONF"
esac
exit 0
`

// likeAlpine hides systemd, and gives udhcpc's script the programs of BusyBox. Its interface leads to a DHCP server.
const likeAlpine = `
mkdir -p /run/openrc /etc/udhcpc /bb; echo '#NO_DNS=eth1' >/etc/udhcpc/udhcpc.conf
cp /shared/busybox /usr/bin; busybox --install -s /bb
install -D /shared/default.script /usr/share/udhcpc/default.script
sed -i '1s|.*|#!/bb/sh|; s|^export PATH=|&/bb:|' /usr/share/udhcpc/default.script
ip netns add router; ip link add lan0 up type veth peer lan1 netns router
ip -n router address add 198.18.0.1/24 dev lan1; ip -n router link set lan1 up
mv /run/systemd/system /run/systemd/hidden`

// TestTrait_Udhcpc takes Alpine's own script from the file that BERTH_TEST_UDHCPC_SCRIPT names, if it is set.
func TestTrait_Udhcpc(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	o := startOffices(l, 1)
	h := l.NewHost(1)
	l.ShareSidecar(h)
	h.CopySidecar()
	lab.Must(t, "scripts/test/debroot.sh", "--fetch", "build/debroot/busybox", "busybox-static")
	lab.Must(t, "sh", "-c", "cp $(find build/debroot/busybox -name busybox -type f -perm -u+x) "+l.Shared)
	own, _ := os.ReadFile(os.Getenv("BERTH_TEST_UDHCPC_SCRIPT"))
	testutil.NoError(t, os.WriteFile(l.Shared+"/default.script", []byte(cmp.Or(string(own), udhcpcScript)), 0o755))
	lease := func(o office) {
		h.Sh(`ip netns exec router dnsmasq -k -p 0 -x /run/dhcp.pid --leasefile-ro --no-ping -F 198.18.0.10,198.18.0.20 -O 3 \
				-O 6,` + o.server + " -O 15," + o.domain + ` &
			PATH=/bb:$PATH /usr/bin/busybox udhcpc -i lan0 -nq -T 1 -t 20 -s /usr/share/udhcpc/default.script; kill $!`)
	}
	resolves := func(o office) string { return "getent hosts wiki." + o.domain + ". | grep -wF " + o.wiki }
	h.Sh(likeAlpine)
	lease(o.company)
	h.Sh("docker compose up -d; " + inSidecar + "init")
	printed := says(t, h, blockWith(t, "docs/install.md", "sidecar -export"), "rc-service docker restart")
	installed := h.Sh("cat /etc/resolv.conf")

	for _, o := range []office{o.company, o.branch} {
		lease(o)
		testutil.Equal(t, h.Sh("cat /etc/resolv.conf"), installed)
		h.Await("getent hosts consul; " + resolves(o))
	}
	h.Sh("echo NO_DNS=lan0 >>/etc/udhcpc/udhcpc.conf")
	lease(o.company)
	h.Sh("grep -wF " + o.branch.server + " /var/lib/berth/host-upstreams.conf; ! ls /run/berth-udhcpc.*")
	lacks(t, h.Sh("berth host doctor"), "udhcpc")

	printed += h.Sh("berth host uninstall")
	lacks(t, printed, "systemctl")
	testutil.Equal(t, h.Sh("ls /etc/udhcpc; cat /etc/udhcpc/udhcpc.conf"), "udhcpc.conf\n#NO_DNS=eth1\nNO_DNS=lan0")
	h.Sh(resolves(o.branch) + "; sed -i /^NO_DNS/d /etc/udhcpc/udhcpc.conf")
	lease(o.company)
	h.Sh(resolves(o.company))
}
