//go:build hosts

package hosts

import (
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestDoctor breaks hosts, and repairs them with the remedies as they are printed.
func TestDoctor(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	l.BuildPackage()
	l.RunHost(1, "settings", changedSettings)
	l.RunHost(2, "all filters", allFilters)
	l.RunHost(3, "Pi-hole", piHole)
	l.RunHost(4, "embedded resolver", embeddedResolver)
	l.RunHost(5, "slow host", slowHost)
}

// listsOnce wants `berth doctor` to have one problem with the title, and to say each of the texts.
func listsOnce(t *testing.T, h *lab.Host, title string, texts ...string) {
	t.Helper()
	testutil.Equal(t, strings.Count(h.Refuses("berth doctor", texts...), title), 1)
}

func changedSettings(l *lab.Lab, h *lab.Host) {
	h.Sh(installPackage + "; berth init")
	h.Await(lab.Healthy)
	h.Sh("berth host install --yes --no-docker")
	h.Await(lab.Healthy)
	h.Sh("berth host uninstall; berth init -yes; docker network create app")
	h.Sh(`docker run -d --network app webapp; sed -i 's/{/{"debug": false,/' /etc/docker/daemon.json; berth host doctor`)
	h.Await(lab.Healthy)
	h.Sh("export CONSUL_HTTP_TOKEN=none; " + asNobody + "berth doctor >log 2>&1 || true; ! grep -e CRITICAL -e WARNING log")

	h.Sh("cp /etc/nsswitch.conf .; echo 'hosts: files' >/etc/nsswitch.conf")
	listsOnce(l.T, h, "do not reach berth's DNS", "has no dns")
	h.Sh("cp nsswitch.conf /etc; ip route add unreachable $UPSTREAM")
	listsOnce(l.T, h, "Names outside the catalog do not resolve", "none of berth's upstreams responds: "+l.Address(53))
	h.Sh("systemctl stop berth-watch") // which would make an upstream of the new server
	h.Sh("ip route del unreachable $UPSTREAM; echo nameserver " + l.Address(54) + " >>/etc/resolv.conf")
	h.Await("berth health 2>&1 | grep 'resolver settings'")
	listsOnce(l.T, h, "resolver settings of", l.Address(54), "berth host install", "systemctl restart berth-watch")
	h.Sh(`berth doctor -dismiss "$(berth doctor -format json | grep -o 'host-settings-[0-9a-f]*')"`)
	lacks(l.T, h.Sh("berth doctor; berth status; berth health 2>&1"), "resolver settings")
}

// siteRules ends with a rule that rejects, so a rule that is appended has no effect.
const siteRules = `table inet filter {
	chain input {
		type filter hook input priority filter;
		iif lo accept
		ct state established accept
		reject
	}
}`

// allFilters has every filter drop the containers' queries, two of them by a rule that precedes those of their front end.
func allFilters(l *lab.Lab, h *lab.Host) {
	h.Sh("echo '" + siteRules + "' >/etc/nftables.conf; nft -f /etc/nftables.conf\n" +
		firewalls["nftables"] + "\n" + firewalls["firewalld"] + "\n" + lab.EnableUFW + `
		firewall-cmd --zone=docker --add-rich-rule='rule family=ipv4 port port=53 protocol=udp reject'
		iptables -I INPUT ! -i lo -p udp --dport 53 -j DROP
		iptables-legacy -A INPUT ! -i lo -p udp --dport 53 -j DROP
		` + installPackage)
	h.FollowRules(h.Refuses("berth init -yes", "blocks the DNS queries"))
	h.Sh("berth init -yes; docker network create later")
	const resolves = inContainer + "glibc " + bothNames + "; " + inContainer + "--network later glibc " + bothNames
	h.Sh(resolves)
	// As at a boot, the file is loaded without the tables that other programs make, and leaves their names to them.
	lacks(l.T, h.Sh("unshare -n sh -ec 'nft -f /etc/nftables.conf; nft list ruleset | grep reject; nft list tables'"), "site")
	h.Sh("nft delete table inet filter; nft -f /etc/nftables.conf; " + resolves)
	h.Await(lab.Healthy)
}

func piHole(l *lab.Lab, h *lab.Host) {
	h.Sh("docker run -d --name pihole --restart always -p 53:8080/udp -p 53:8080 -l SERVICE_IGNORE=true webapp")
	h.Sh(installPackage + "; berth init")
	out := h.Refuses("berth host install --yes", "held by the container pihole")
	h.Sh(regexp.MustCompile("`(docker .*?)`").FindStringSubmatch(out)[1])
	h.Sh("berth host install --yes; " + bothNames)
}

// embeddedResolver relies on the hosts' Docker, which is too old to name the upstreams of a user-defined network.
func embeddedResolver(l *lab.Lab, h *lab.Host) {
	if h.DockerMajor() >= 26 {
		l.T.Skip("this Docker names the upstreams")
	}
	says := func(text string) { h.Sh(`berth host doctor >log; cat log; grep -F "` + text + `" log`) }
	h.Sh("docker network create app; docker run -d --name web --restart always --network app webapp")
	h.Sh(installPackage + "; berth init; berth host install --yes --no-docker")
	lacks(l.T, h.Sh("berth host doctor"), ": web")

	h.Sh("berth host install --yes --docker")
	says("these containers still ask another resolver: web")

	h.Sh("systemctl restart docker")
	h.Await(lab.Healthy)
	says("containers ask berth through Docker's resolver: web")
	lacks(l.T, h.Sh("berth host doctor"), "fix:")

	h.Sh("iptables -I INPUT -i br-+ -p udp --dport 53 -j DROP")
	h.Refuses("berth host doctor", "berth does not answer these containers: web")
	h.Sh("berth status >log; cat log; grep 'have no DNS' log")

	h.Sh("iptables -D INPUT 1; systemctl stop berth")
	lacks(l.T, h.Refuses("berth host doctor", "start the agent"), ": web")
}

// slowHost has commands meet an agent that is starting, and an engine that hangs.
func slowHost(l *lab.Lab, h *lab.Host) {
	h.Sh(installPackage + "; berth init -yes")

	// A command that finds no socket uses the HTTP port, where it has no token.
	h.Sh(`systemctl stop berth; systemctl start --no-block berth; timeout 60 bash -c '
		until : </dev/tcp/127.0.0.1/8500; do :; done 2>/dev/null
		test -S /var/lib/berth/cli.sock && test -S /run/berth/read.sock'`)
	h.Await(lab.Healthy)

	h.Sh(`echo 'hosts: files' >/etc/nsswitch.conf
		engine=$(cat /run/docker.pid); trap 'kill -CONT $engine' EXIT; kill -STOP $engine
		berth status >log; cat log; grep 'do not reach berth' log; grep 'Others .*did not finish' log`)
}
