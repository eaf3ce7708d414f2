//go:build hosts

package hosts

import (
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// writer is another program that writes resolv.conf. Its scripts get $SERVER and $DOMAIN of the host's present office.
type writer struct {
	name    string
	install string
	lease   string // makes the program write the office's server and domain

	beforeBerth string // runs after the results without berth are known
	afterBerth  func(*writerHost)

	seamless  bool // no lookup of a service may fail
	stub      bool // resolv.conf names systemd-resolved
	tailnet   bool // the host is in one
	overrides bool // the tailnet has the company's server, whatever the lease says
	keepsFile bool // berth must leave resolv.conf to the program, so only containers get services, by their full names
}

const (
	printLease   = `printf 'search %s\nnameserver %s\n' $DOMAIN $SERVER`
	writeInPlace = printLease + " >/etc/resolv.conf"
	writeRenamed = printLease + " >/etc/resolv.new; mv /etc/resolv.new /etc/resolv.conf"

	// The image's resolvconf is that of systemd-resolved, which DHCP clients would call.
	installRouter = `rm /usr/sbin/resolvconf; cp /shared/router.service /etc/systemd/system; systemctl -q enable router
		` + restartRouter
	restartRouter = "env | grep -E '^(SERVER|DOMAIN|SITE)=' >/etc/office; systemctl restart router"

	// As on a new Debian 13, ifupdown starts dhcpcd. noarp saves 5 s for each lease.
	installDhcpcd = `rm /usr/sbin/dhclient; printf 'noarp\nnodelay\nnoipv4ll\nwaitip 4\n' >>/etc/dhcpcd.conf; ` + startIfupdown
	startIfupdown = `printf 'auto lan0\niface lan0 inet dhcp\n' >/etc/network/interfaces; systemctl restart networking`
	renewLease    = "ifdown lan0; ifup lan0" // dhcpcd 10.1 can lose its configuration at a --rebind during an advertisement

	installNetworkManager = `printf '[keyfile]\nunmanaged-devices=except:interface-name:lan0\n' >/etc/NetworkManager/conf.d/lab.conf
		printf '[device]\nkeep-configuration=no\n' >>/etc/NetworkManager/conf.d/lab.conf
		systemctl -q enable --now NetworkManager; nmcli connection add type ethernet ifname lan0 con-name lan`

	// resolved queries a server only through the link that has named it, so the office's belongs to eth0.
	installNetworkd = `printf '[Match]\nName=lan0\n[Network]\nDHCP=ipv4\nIPv6AcceptRA=yes\nUseDomains=yes\n[DHCPv4]\nUseDNS=no\n' \
			>/etc/systemd/network/lan0.network
		printf '[Resolve]\nLLMNR=no\nMulticastDNS=no\nFallbackDNS=\n' >/etc/systemd/resolved.conf
		ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
		systemctl -q mask systemd-networkd-wait-online; systemctl -q enable --now systemd-networkd systemd-resolved; ` + startDocker
	reloadNetworkd = `printf '[Match]\nName=eth0\n[Network]\nKeepConfiguration=yes\nLinkLocalAddressing=no\nDNS=%s\nDomains=%s\n' \
			$SERVER $DOMAIN >/etc/systemd/network/eth0.network
		networkctl reload; networkctl renew lan0`

	installOpenresolv = "dpkg -P systemd-resolved; dpkg -i /shared/openresolv.deb; resolvconf -u\n" + installDhcpcd + "\n"
	installResolvconf = "dpkg -P systemd-resolved; : >/etc/resolv.conf; dpkg -i /shared/resolvconf.deb\n" +
		"ln -sf /run/resolvconf/resolv.conf /etc/resolv.conf; resolvconf --enable-updates\n" + installDhcpcd + "\n"

	// The real tailscaled reads the other records again when the host's network changes.
	renewForTailscale = renewLease + `
		timeout 60 sh -c 'until grep -rqw $SERVER /run/resolvconf/*/ && grep -q $DOMAIN /run/resolvconf/*/lan0.ra; do sleep 0.1; done'
		tailscale set --accept-dns=false; tailscale set --accept-dns=true`
	installTailscale = `install /shared/tailscale /usr/bin; cp /shared/tailscaled.service /etc/systemd/system
		systemctl -q enable --now tailscaled`
	useExitNode     = `printf 'EXIT_NODE=1\nRESOLVER=%s\n' $SERVER >/etc/default/tailscaled; `
	removeTailscale = "systemctl -q disable --now tailscaled; rm /usr/bin/tailscale /etc/systemd/system/tailscaled.service"
)

var writers = []writer{
	{name: "dhcpcd", install: installDhcpcd, lease: renewLease, seamless: true, afterBerth: varyDhcpcd},
	{name: "dhclient", install: "rm /usr/sbin/dhcpcd; " + startIfupdown, lease: renewLease, seamless: true},
	{name: "networkmanager", install: installNetworkManager, lease: "nmcli connection up lan", seamless: true},
	{name: "networkd", install: installNetworkd, lease: reloadNetworkd, seamless: true, stub: true,
		afterBerth: func(h *writerHost) { h.Sh(startDocker) }}, // for musl's short names
	{name: "openresolv", install: installOpenresolv, lease: renewLease + "; test -d /run/resolvconf/keys", seamless: true},
	{name: "resolvconf", install: installResolvconf, lease: renewLease, seamless: true},
	{name: "tailscale-openresolv-first", install: installOpenresolv + installTailscale, lease: renewForTailscale, tailnet: true},
	{name: "tailscale-openresolv-later", install: installOpenresolv + installTailscale, lease: renewForTailscale, tailnet: true,
		beforeBerth: removeTailscale, afterBerth: func(h *writerHost) { h.Sh(installTailscale) }},
	{name: "tailscale-resolvconf-first", install: installResolvconf + installTailscale, lease: renewForTailscale, tailnet: true,
		afterBerth: neverRace},
	{name: "tailscale-resolvconf-later", install: installResolvconf + installTailscale, lease: renewForTailscale, tailnet: true,
		beforeBerth: removeTailscale, afterBerth: leaveTheRace},
	{name: "tailscale-resolvconf-exit-node", install: installResolvconf + useExitNode + installTailscale, lease: renewForTailscale,
		tailnet: true, overrides: true, afterBerth: neverRace},
	{name: "tailscale-exit-node", install: useExitNode + installTailscale,
		lease: writeRenamed, tailnet: true, overrides: true, keepsFile: true},
	{name: "tailscale-first", install: installTailscale, lease: writeRenamed, tailnet: true},
	{name: "tailscale-later", install: installTailscale, lease: writeRenamed, tailnet: true,
		beforeBerth: removeTailscale, afterBerth: func(h *writerHost) { h.Sh(installTailscale) }},
	{name: "tailscale-overrides", install: "echo RESOLVER=$SERVER >/etc/default/tailscaled\n" + installTailscale,
		lease: writeRenamed, tailnet: true, overrides: true, keepsFile: true},
	{name: "unknown", lease: writeInPlace},
	{name: "vpn", lease: writeRenamed, afterBerth: connectAndDisconnect},
	{name: "writes-back", lease: printLease + " >/etc/wanted.new; mv /etc/wanted.new /etc/wanted; " + writeInPlace,
		afterBerth: startWritingBack, keepsFile: true},
}

// varyDhcpcd changes each of the sources from which dhcpcd makes its resolv.conf.
func varyDhcpcd(h *writerHost) {
	upstreams := func(want string) {
		h.t.Helper()
		h.Await(`sed -n 's/^nameserver //p' /var/lib/berth/host-upstreams.conf | xargs | tee /dev/stderr | grep -x "` + want + `"`)
	}
	h.Sh("echo nameserver $UPSTREAM >/etc/resolv.conf.head; echo options edns0 >/etc/resolv.conf.tail")
	upstreams("$UPSTREAM $SERVER fe80::53%lan0")
	h.Await("grep 'options edns0' /etc/resolv.conf")

	h.Sh("rm /etc/resolv.conf.head /etc/resolv.conf.tail; SERVER=; " + restartRouter + "; " + renewLease)
	upstreams("fe80::53%lan0")
	h.Await("journalctl -u berth | grep 'upstreams changed' | tail -n 1 | grep -vF $SERVER")
	h.await("with a link-local upstream", places["host"], h.fullName())

	h.Sh("systemctl stop berth-watch") // as on a host without systemd
	h.moveTo(h.company)
	upstreams("$SERVER fe80::53%lan0")
	h.checkIdle()
	h.Sh("systemctl start berth-watch; kill -KILL $(cat /run/radvd.pid)") // the advertised server expires
	upstreams("$SERVER")
	h.moveTo(h.company)
}

// neverRace checks that the host queries only berth, and that tailscaled never does, also while it is stopped and afterwards.
func neverRace(h *writerHost) {
	for _, step := range []struct{ verb, upstream string }{{"start", "100.100.100.100"}, {"stop", "$SERVER"}, {"start", "100.100.100.100"}} {
		h.Sh("systemctl " + step.verb + " tailscaled")
		h.Await("grep -m 1 ^nameserver /var/lib/berth/host-upstreams.conf | grep -wF " + step.upstream)
		h.Await("sed -n 's/^nameserver //p' /etc/resolv.conf | xargs | grep -x '127.0.0.1 169.254.53.1'")
		h.await("after tailscaled's "+step.verb, places["host"], h.fullName(), record{"web", webAddress})
		h.Sh("berth host install --yes --mode resolvconf >/tmp/out; grep 'nothing needs repair' /tmp/out")
	}
	const lastReading = "journalctl -u tailscaled | grep 'forwarding to' | tail -n 1"
	before := h.Sh(lastReading)
	lacks(h.t, before, "127.0.0.1")
	testutil.Equal(h.t, h.Sh("berth host install --yes --no-fallback >/tmp/out; "+lastReading), before)
	lacks(h.t, h.Sh("journalctl -u berth -u berth-standby"), "our own questions back", "no upstream but this host")
}

// leaveTheRace adds Tailscale to a host with berth. The watcher does what the doctor advises, once no container would lose names.
func leaveTheRace(h *writerHost) {
	h.Sh("systemctl stop berth-watch; " + installTailscale)
	h.Refuses("berth host doctor", h.company.server, "first response")
	h.Sh("docker run -d --name early --dns 100.100.100.100 -v /usr:/usr:ro glibc sleep infinity")
	h.Sh("berth host reconcile >/tmp/out 2>&1; grep 'query Tailscale: early' /tmp/out")
	h.Await("docker exec early getent hosts web.service.consul.")
	h.Sh("berth host install --dry-run >/tmp/out; grep 'restart them: early' /tmp/out")
	h.Sh("docker rm -f early; systemctl start berth-watch")
	h.Await("grep ^nameserver /etc/resolvconf/resolv.conf.d/head; berth host doctor")
	h.Sh(`docker run -d --name copied -v /usr:/usr:ro glibc sleep infinity
		docker exec copied sh -c 'echo nameserver 100.100.100.100 >/etc/resolv.conf'
		berth host install --yes >/tmp/out; grep 'when you restart them: copied' /tmp/out`)
	neverRace(h)
}

// connectAndDisconnect does what the scripts of VPN clients do. The file that they save and restore is berth's, so it
// does not name the company's server.
func connectAndDisconnect(h *writerHost) {
	h.Sh("cp /etc/resolv.conf /etc/resolv.saved")
	h.moveTo(h.branch)
	h.compare("connected")
	h.Sh("mv /etc/resolv.saved /etc/resolv.conf")
	h.enter(h.company)
}

func startWritingBack(h *writerHost) {
	h.Sh(`echo 'while sleep 0.05; do cmp -s /etc/wanted /etc/resolv.conf || cat /etc/wanted >/etc/resolv.conf; done' >enforce`)
	h.KeepRunning("enforce", "sh /root/enforce")
	h.Await("journalctl -u berth-watch | grep 'writes back'; cmp /etc/wanted /etc/resolv.conf")
}

// TestWriters_BeforeEqualsAfter takes a host through a lease from another office, a reboot and an uninstall. Each time the
// host and its containers must resolve what they did in that office without berth. Router advertisements arrive throughout.
func TestWriters_BeforeEqualsAfter(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	l.UseDebian13()
	l.BuildPackage()
	l.ShareCompose()
	buildLookups(l)
	lab.Must(t, "go", "build", "-o", l.Shared, "./test/hosts/testdata/tailscale")
	lab.Must(t, "scripts/test/resolvconf.sh", l.Shared)
	lab.Must(t, "cp", "test/hosts/testdata/tailscale/tailscaled.service", "test/hosts/testdata/router.service",
		"test/hosts/testdata/router.sh", l.Shared)
	network := startOffices(l, len(writers))
	for i, w := range writers {
		l.RunHost(i+1, w.name, func(l *lab.Lab, host *lab.Host) {
			h := &writerHost{Host: host, t: l.T, writer: w, offices: network}
			h.recordWithoutBerth()

			h.Sh(w.beforeBerth)
			h.t.Log(h.Sh(installPackage + " >/dev/null 2>&1; berth init -yes -advertise eth0"))
			h.Sh("berth services register -name web -port 80 -address " + webAddress + "; berth wait web")
			h.installed = true
			judge := h.keepLookingUp()
			if w.afterBerth != nil {
				w.afterBerth(h)
			}
			h.compare("installed")

			h.moveTo(h.branch)
			h.await("in a container that is older than the lease", places["bridge"], h.fullName())
			h.compare("after a lease")
			if w.seamless {
				h.checkIdle()
			}
			judge()

			h.Reboot()
			judge = h.keepLookingUp()
			h.compare("after a reboot")
			judge()
			if !w.keepsFile {
				h.Await("berth host doctor")
			}

			h.Sh(removeContainers + "; berth host uninstall; systemctl stop berth; " + startDocker)
			h.installed = false
			h.compare("uninstalled")
			if w.tailnet {
				h.Sh(removeTailscale) // which brings its backup to light
			}
			server := h.branch.server
			if w.stub {
				server = "127.0.0.53"
			}
			testutil.Equal(h.t, h.Sh(`grep -E '^(nameserver|search)' /etc/resolv.conf | sed '/fe80::53/d; s/\.$//' | sort`),
				"nameserver "+server+"\nsearch "+h.branch.domain)
		})
	}
}
