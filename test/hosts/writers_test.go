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

	tailnet   bool // the host is in one
	overrides bool // the tailnet has the company's server, whatever the lease says
	keepsFile bool // berth must leave resolv.conf to the program, so only containers get services, by their full names
}

const (
	printLease   = `printf 'search %s\nnameserver %s\n' $DOMAIN $SERVER`
	writeInPlace = printLease + " >/etc/resolv.conf"
	writeRenamed = printLease + " >/etc/resolv.new; mv /etc/resolv.new /etc/resolv.conf"

	// As on a new Debian 13, ifupdown starts dhcpcd. noarp saves 5 s for each lease.
	installDhcpcd = `printf 'hostname\nnoarp\nnodelay\nnoipv4ll\nipv4only\n' >>/etc/dhcpcd.conf
		touch /etc/dhcp-options; cp /shared/dhcp-server.service /etc/systemd/system; systemctl -q enable --now dhcp-server
		printf 'auto lan0\niface lan0 inet dhcp\n' >/etc/network/interfaces; systemctl restart networking`
	renewLease = `printf 'option:dns-server,%s\noption:domain-search,%s\n' $SERVER $DOMAIN >/etc/dhcp-options
		systemctl kill -s HUP dhcp-server; dhcpcd --rebind lan0`

	installTailscale = `install /shared/tailscale /usr/bin; cp /shared/tailscaled.service /etc/systemd/system
		systemctl -q enable --now tailscaled`
	removeTailscale = "systemctl -q disable --now tailscaled; rm /usr/bin/tailscale /etc/systemd/system/tailscaled.service"
)

var writers = []writer{
	{name: "dhcpcd", install: installDhcpcd, lease: renewLease},
	{name: "openresolv", install: "dpkg -i /shared/openresolv.deb; resolvconf -u\n" + installDhcpcd,
		lease: renewLease + "; test -d /run/resolvconf/keys"},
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
// host and its containers must resolve what they did in that office without berth.
func TestWriters_BeforeEqualsAfter(t *testing.T) {
	l := lab.New(t)
	l.UseDebian13()
	l.BuildPackage()
	l.ShareCompose()
	buildLookups(l)
	lab.Must(t, "go", "build", "-o", l.Shared, "./test/hosts/testdata/tailscale")
	lab.Must(t, "scripts/test/openresolv.sh", l.Shared)
	lab.Must(t, "cp", "test/hosts/testdata/tailscale/tailscaled.service", "test/hosts/testdata/dhcp-server.service", l.Shared)
	network := startOffices(l, len(writers))
	for i, w := range writers {
		l.RunHost(i+1, w.name, func(l *lab.Lab, host *lab.Host) {
			h := &writerHost{Host: host, t: l.T, writer: w, offices: network}
			h.recordWithoutBerth()

			h.Sh(w.beforeBerth)
			h.t.Log(h.Sh(installPackage + " >/dev/null 2>&1; berth init -yes -advertise eth0"))
			h.Sh("berth services register -name web -port 80 -address " + webAddress + "; berth wait web")
			h.installed = true
			if w.afterBerth != nil {
				w.afterBerth(h)
			}
			h.compare("installed")

			h.moveTo(h.branch)
			h.await("in a container that is older than the lease", places["bridge"], h.fullName())
			h.compare("after a lease")

			h.Reboot()
			h.compare("after a reboot")
			if !w.keepsFile {
				h.Await("berth host doctor")
			}

			h.Sh(removeContainers + "; berth host uninstall; systemctl stop berth; " + startDocker)
			h.installed = false
			h.compare("uninstalled")
			if w.tailnet {
				h.Sh(removeTailscale) // which brings its backup to light
			}
			testutil.Equal(h.t, h.Sh(`grep -E '^(nameserver|search)' /etc/resolv.conf | sort`),
				"nameserver "+h.branch.server+"\nsearch "+h.branch.domain)
		})
	}
}
