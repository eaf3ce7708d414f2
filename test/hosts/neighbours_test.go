//go:build hosts

package hosts

import (
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

const (
	installPackage = "apt-get install -y /shared/berth_*.deb"
	asNobody       = "setpriv --reuid nobody --regid nogroup --clear-groups "
	inContainer    = "docker run --rm -v /usr:/usr:ro "
	// bothNames succeeds if a name of the catalog and an external one resolve.
	bothNames = "getent hosts consul.service.consul example.com"
)

func lacks(t *testing.T, out string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(out, text) {
			t.Errorf("%q is in:\n%s", text, out)
		}
	}
}

// TestNeighbours sets up hosts that have more than berth and Docker.
func TestNeighbours(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	l.BuildPackage()
	lab.Must(t, "cp", testrelease.Binary(t, testrelease.Third), l.Shared+"/berth-0.2.0")
	n := 0
	run := func(name string, test func(*lab.Lab, *lab.Host)) {
		n++
		l.RunHost(n, name, test)
	}
	for name, enable := range firewalls {
		run(name, func(l *lab.Lab, h *lab.Host) { behindFirewall(l.T, h, name, enable) })
	}
	run("firewall later", firewallLater)
	run("DNSOverTLS", dnsOverTLS)
	run("tailscale", tailscale)
	run("several addresses", severalAddresses)
	run("moved data", movedData)
	run("no root", noRoot)
}

// firewalls drop input by default. TestRequests has ufw.
var firewalls = map[string]string{
	"nftables": `nft 'add table inet site
		add chain inet site incoming { type filter hook input priority 0; policy drop; }
		add rule inet site incoming iif lo accept; add rule inet site incoming ct state established accept'`,
	"iptables": `iptables -A INPUT -i lo -j ACCEPT; iptables -A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT
		iptables -A INPUT -p udp -j ACCEPT; iptables -A INPUT -j REJECT`, // only TCP is closed
	"firewalld": `systemctl start firewalld; ` + startDocker + `
		firewall-cmd --permanent --zone=docker --set-target=default; firewall-cmd --reload`,
}

func behindFirewall(t *testing.T, h *lab.Host, name, enable string) {
	h.Sh(enable + "\n" + installPackage)
	out := h.Refuses("berth init -yes", "blocks the DNS queries of containers on docker0 and new networks", "# "+name)
	lacks(t, strings.ReplaceAll(out, "# "+name, ""), "# ufw", "# nftables", "# iptables", "# firewalld")
	h.Sh("berth init -yes 2>/dev/null | grep 8301")
	screen := h.Refuses("NO_COLOR=1 script -qec 'stty cols 200 rows 40; berth init -yes' /dev/null </dev/null")
	blocks := regexp.MustCompile(`(?m)^    # .*\n(?:    .*\n)+`).FindAllString(screen, -1)
	if len(blocks) != 1 || !strings.Contains(blocks[0], "8301") || !strings.Contains(blocks[0], "169.254.53.1") {
		t.Errorf("want one block that admits containers and other agents:\n%s", screen)
	}
	h.Sh("test ! -e /etc/docker/daemon.json")
	lacks(t, h.Sh("docker network ls; ip link"), "berth")
	lacks(t, out, "source address") // which would not cover later networks
	h.FollowRules(out)
	again := h.Sh("berth init -yes")
	lacks(t, again, "may keep")
	testutil.Equal(t, strings.Contains(again, "commands for this host:\n    # "+name), true)
	h.Sh("docker network create later")
	h.Sh(inContainer + "glibc " + bothNames + "; " + inContainer + "--network later glibc " + bothNames)
	lacks(t, h.Sh("berth host doctor"), "[warn]")
}

// firewallLater turns ufw on after the installation, and opens it bit by bit.
func firewallLater(l *lab.Lab, h *lab.Host) {
	lacks(l.T, h.Sh(installPackage+"; berth init -yes"), "firewall", "macvlan", "running containers")
	h.Sh(lab.EnableUFW + "; ufw default reject")
	h.Refuses("berth doctor", "Containers on "+h.Name+" have no DNS",
		"ufw allow in on docker0 to 169.254.53.1 port 53")
	h.Sh("ufw allow in on docker0 to any port 53")
	h.Refuses("berth host doctor", "containers on docker0 reach berth", "DNS queries of containers on new networks")
	h.Refuses("berth doctor", "DNS queries of containers on new networks")
	// Ctrl-C goes to the whole process group, here just before Docker gets the command to remove the network.
	h.Refuses(`mkdir bin; printf '#!/bin/sh\ncase $* in *" rm "*) kill -INT -$PPID;; esac; exec /usr/bin/docker "$@"' >bin/docker
		chmod +x bin/docker; PATH=/root/bin:$PATH setsid -w berth host doctor`, "interrupted")
	lacks(l.T, h.Sh("docker network ls"), "berth")

	h.Sh("ufw allow in on br-+ to any port 53")
	h.Sh("ufw reject 8080; docker run -d -p 8080:8080 -l SERVICE_8080_NAME=web webapp; berth wait web")
	lacks(l.T, h.Sh("berth status"), "cannot reach") // its neighbours on docker0 get its own address
	h.Sh("docker network create other")
	const request = inContainer + "--network other glibc bash -c 'echo >/dev/tcp/web/8080'"
	if h.DockerMajor() < 29 {
		h.Refuses(request)
		h.FollowRules(h.Refuses("berth doctor", "from this host's services at "+h.IP+":8080"))
	} else if out, err := h.Try("berth host doctor"); err != nil { // such requests are forwarded, which only iptables' backend admits
		h.FollowRules(out)
	}
	h.Sh(request)
	h.Await(lab.Healthy)
	lacks(l.T, h.Sh("ufw disable; berth init"), "# ufw")

	if _, err := h.Try("nft list table ip docker-bridges"); err == nil {
		return // Docker has no rules in iptables
	}
	h.Sh(`docker network rm other; iptables -A INPUT -p tcp --dport 9 -j DROP; iptables -t nat -F; iptables -t nat -X
		berth host doctor | grep "a firewall has removed Docker's rules"`)
}

// tlsProxy gives the lab's resolver port 853 on this host, with a certificate that the host trusts.
const tlsProxy = `
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=dns.test -addext subjectAltName=DNS:dns.test \
	-keyout /etc/haproxy/dns.crt.key -out /etc/haproxy/dns.crt
cat /etc/haproxy/dns.crt >>/etc/ssl/certs/ca-certificates.crt
printf 'listen dns\n bind 127.0.8.53:853 ssl crt /etc/haproxy/dns.crt\n server up %s:53\n' $UPSTREAM >/etc/haproxy/haproxy.cfg
printf '[Resolve]\nDNS=127.0.8.53#dns.test\nDNSOverTLS=yes\nCache=no\nLLMNR=no\n' >/etc/systemd/resolved.conf
ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
systemctl -q enable --now haproxy systemd-resolved`

// dnsOverTLS has a resolver that gives another address in clear text than over TLS.
func dnsOverTLS(l *lab.Lab, h *lab.Host) {
	h.KeepRunning("clear", "dnsmasq -k -z -R -a 127.0.8.53 -A /example.com/192.0.2.66")
	h.Sh(tlsProxy + "\n" + installPackage + "; berth init")
	encrypted := func() {
		l.T.Helper()
		h.Await("getent hosts consul && " + bothNames)
		for _, where := range []string{"", inContainer + "glibc "} {
			testutil.Equal(l.T, strings.Fields(h.Sh(where + "getent hosts example.com consul"))[0], "192.0.2.80")
		}
	}
	h.Refuses("berth host install --yes --mode resolvconf-file", "DNSOverTLS=yes", "--mode resolved")
	h.Sh("berth init -yes")
	encrypted()
	h.Sh("berth host doctor; systemctl restart systemd-resolved")
	encrypted()
	h.Refuses("ip link del berth0; berth host doctor", "systemctl start berth-link")
	h.Sh("systemctl start berth-link")
	encrypted()
	h.Sh(`echo 'recursors: [127.0.8.53]' >/etc/berth/r.yaml; berth reload
		berth host doctor | grep 'in clear text'; rm /etc/berth/r.yaml`)
	h.Reboot()
	encrypted()
	h.Sh("berth host uninstall; systemctl restart systemd-resolved; getent hosts example.com")
	lacks(l.T, h.Sh("ip link; systemctl list-jobs; systemctl show -p Wants systemd-resolved"), "berth")

	h.Sh("sed -i s/=yes/=opportunistic/ /etc/systemd/resolved.conf; /shared/berth-0.2.0 host install --yes")
	h.Refuses("berth host doctor", "DNSOverTLS=opportunistic, but berth is installed without it")
	h.Await("berth doctor | grep 'bypasses DNS over TLS'")
	h.Sh("berth host install --yes; " + startDocker)
	encrypted()
}

// peers replaces the host's network with a public one and a VPN, each with a peer in a namespace. Like wg-quick, the unit
// that runs it waits for DNS at boot.
const peers = `
ip addr flush dev eth0
link() {
	ip netns add $1; ip link add $1 type veth peer name eth0 netns $1
	ip addr add $2 dev $1; ip link set $1 up; ip -n $1 addr add $3 dev eth0; ip -n $1 link set eth0 up
}
link wan0 192.0.2.1/24 192.0.2.2/24
link tailscale0 100.64.0.1/10 100.99.0.2/10`

func tailscale(l *lab.Lab, h *lab.Host) {
	h.Sh("cat >peers.sh <<'END'" + peers + "\nEND")
	h.KeepRunning("peers", "sh -e /root/peers.sh")
	h.Await("ip -n tailscale0 link show up | grep eth0")
	h.Sh("docker network create -o com.docker.network.bridge.name=app0 app")
	lacks(l.T, h.Sh(installPackage), "Could not")
	h.Sh("berth members | grep 100.64.0.1:")
	h.Sh("berth init -yes -advertise tailscale0")
	onlyInVPN := func() {
		h.Await("ip netns exec tailscale0 berth resolve -dns-addr 100.64.0.1:53 consul.service.consul A")
		for _, port := range []string{"8300", "8301", "8302"} {
			h.Sh("ip netns exec tailscale0 bash -c ': >/dev/tcp/100.64.0.1/" + port + "'")
			h.Refuses("ip netns exec wan0 bash -c ': >/dev/tcp/192.0.2.1/"+port+"'", "refused")
		}
		lacks(l.T, h.Sh("ss -Hlun"), "*:830", "0.0.0.0:830")
	}
	onlyInVPN()
	for range 2 { // the first start without the VPN must not make the agent forget it
		h.Reboot()
		onlyInVPN()
		testutil.Equal(l.T, h.Sh("systemctl show --value -p NRestarts berth"), "0")
	}
}

func severalAddresses(l *lab.Lab, h *lab.Host) {
	h.Sh("ip link add lan1 up type veth; ip addr add 192.168.7.1/24 dev lan1; ip addr add 192.0.2.1/24 dev lan1")
	out := h.Sh(installPackage + " 2>&1 | tee log; grep 'several private IPv4' log; grep -e '-advertise INTERFACE' log")
	lacks(l.T, out, "Could not execute")
	testutil.Equal(l.T, h.Sh("systemctl show --value -p MainPID berth"), "0")
	h.Sh("berth init -advertise eth0")
	h.Refuses("bash -c ': >/dev/tcp/192.0.2.1/8300'", "refused")
}

func movedData(l *lab.Lab, h *lab.Host) {
	const files = "cat /etc/resolv.conf /etc/docker/daemon.json"
	before := h.Sh(`echo '{"dns": ["'$UPSTREAM'"]}' >/etc/docker/daemon.json; ` + files)
	h.Sh(installPackage + "; berth init; berth host install --yes --no-fallback")
	h.Sh("systemctl stop berth; mv /var/lib/berth /root/lost; berth init -yes")
	h.Sh(bothNames + "; berth host doctor; berth host uninstall")
	testutil.Equal(l.T, h.Sh(files), before)

	// An upgrade makes the copy that the release has not made.
	h.Sh("/shared/berth-0.2.0 host install --yes; dpkg -i /shared/berth_*.deb")
	h.Sh("systemctl stop berth; rm -r /var/lib/berth; apt-get purge -y berth")
	testutil.Equal(l.T, h.Sh(files), before)
	lacks(l.T, h.Sh("ls /var/lib"), "berth")
}

func noRoot(l *lab.Lab, h *lab.Host) {
	h.Sh(installPackage + "; berth init; " + asNobody + "berth host doctor | grep 'not installed'")
	h.Sh("umask 077; berth init -yes")
	out := h.Sh(asNobody + "berth host doctor; " + asNobody + "berth host status")
	lacks(l.T, out, "not installed", "Installed: no", "does not answer", "restart docker")

	// The record has a copy of daemon.json, and so it is as secret.
	h.Sh("berth host uninstall; umask 077; echo {} >/etc/docker/daemon.json; berth host install --yes --no-fallback")
	out = h.Sh(asNobody + "berth host doctor >log; grep 'sudo berth host doctor' log; cat log")
	lacks(l.T, out, "not installed", "do not ask berth")
	h.Sh("systemctl stop berth; rm -r /var/lib/berth; berth init; " + bothNames)
}
