//go:build hosts

package hosts

import (
	"fmt"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// onlyIPv6 replaces the address of a lab's host.
const onlyIPv6 = `echo 0 | tee /proc/sys/net/ipv6/conf/*/disable_ipv6; ip -4 address flush dev eth0
	ip address add %s/64 dev eth0 nodad; printf '127.0.0.1 localhost\n::1 localhost\n' >/etc/hosts; echo nameserver %s >/etc/resolv.conf`

// TestIPv6Only follows the tutorial on hosts that have global IPv6 addresses, and IPv4 only on loopback and Docker's bridges.
func TestIPv6Only(t *testing.T) {
	testutil.Long(t)
	const prefix, upstream = "2001:db8::", "2001:db8::53"
	l := lab.New(t)
	l.UseDebian13()
	doc, ipv6 := l.ReadTutorial("docs/cluster.md#three-hosts"), l.ReadTutorial("docs/reference/init.md#hosts-without-ipv4")
	doc.Dir, doc.IPv6Prefix = "/root/shop", prefix
	h1, h2, h3, router := l.NewHost(1), l.NewHost(2), l.NewHost(3), l.NewHost(4)
	lab.Must(t, "sh", "-c", doc.Script("make deb")+" DIST="+l.Shared+" GZIP_LEVEL=0")
	l.ShareCompose()
	router.Await("docker info")
	router.Sh(fmt.Sprintf(onlyIPv6, upstream, upstream))
	router.KeepRunning("router", "/usr/sbin/dnsmasq -k --no-resolv --local=/#/ --host-record=example.com,2001:db8::80")
	for i, h := range []*lab.Host{h1, h2, h3} {
		h.Await("docker info")
		h.Sh(fmt.Sprintf(onlyIPv6, fmt.Sprint(prefix, i+1), upstream))
		h.Sh(lab.InstallCompose + "; cp /shared/berth_*.deb /shared/berth-webapp.tar .")
		if h != h3 {
			const acceptRA = "/proc/sys/net/ipv6/conf/eth0/accept_ra"
			h.Sh("echo 1 >" + acceptRA + "; ip route add default via " + upstream)
			ipv6.Run("daemon.json", h)
			h.Sh("grep -x 2 " + acceptRA)
		}
		doc.Run("apt-get install", h)
	}
	doc.Token = l.JoinToken(doc.RunOnTerminal("berth init -yes", h1))
	doc.RunOnTerminal("berth init -join", h2)
	doc.RunOnTerminal("berth init -join", h3)
	doc.Run("compose.yaml", h2, h3)
	doc.Run("compose up", h2, h3)
	for _, block := range []string{"berth members", "berth instances", "berth status"} {
		doc.Look(block, h1)
	}
	doc.Run("curl", h1, h3)
	doc.Run("docker run", h1, h2)
	doc.RunOnTerminal("berth explain", h1)
	h1.Sh("getent hosts example.com")
	l.RequireCalm(h1, h2, h3)

	h3.Refuses(doc.Script("docker run"))
	h3.Sh("berth explain web | tr -s ' \n' ' ' | grep 'no IPv6: bridge'")

	h2.Sh("ip6tables -A INPUT -i docker0 -p tcp -j DROP")
	h2.FollowRules(h2.Refuses("berth host doctor", "["+prefix+"2]:8080"))
	h2.Sh("berth host doctor; docker run --rm berth-webapp -get http://host-2.node.consul:8080")
}

// TestIPv6Only_PublishedPorts calls a container in a network without IPv6 from another host, through each firewall.
func TestIPv6Only_PublishedPorts(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	caller, h := l.NewHost(1), l.NewHost(2)
	lab.Must(t, "make", "deb", "example-image", "DIST="+l.Shared, "GZIP_LEVEL=0")
	for i, h := range []*lab.Host{caller, h} {
		h.Await("docker info")
		h.Sh(fmt.Sprintf(onlyIPv6, fmt.Sprint("2001:db8::", i+1), "2001:db8::53"))
		h.Sh("docker load -i /shared/berth-webapp.tar; apt-get install -y /shared/berth_*.deb")
	}
	caller.Sh("ip address add 2001:db8::53/64 dev eth0 nodad preferred_lft 0")
	caller.KeepRunning("upstream", "/usr/sbin/dnsmasq -k --no-resolv --local=/#/ --host-record=example.com,2001:db8::80 "+
		"--bind-interfaces --listen-address=2001:db8::53")
	token := l.ClientToken(caller.Sh("berth init -yes -advertise 2001:db8::1"))
	h.Sh("berth init -yes -join " + token)

	const run, curl = "docker run -d -l SERVICE_8080_NAME=web ", "curl -sSf -m 2 http://web.service.consul:8080"
	h.Sh(run + "--name old -p 0.0.0.0:8081:8080 berth-webapp 8080")
	h.Await(`berth explain old | grep -F -e "-p '[2001:db8::2]:8080:8080"`)
	h.Sh("docker rm -f old; " + run + "-p '[2001:db8::2]:8080:8080' berth-webapp 8080")
	caller.Await(curl)
	caller.Sh("berth explain web | grep '^A records: *2001:db8::2'")
	h.Sh("! berth host doctor | grep 'other hosts'")

	for _, enable := range []string{
		"ip6tables -A INPUT -i eth0 -p tcp --dport 8080 -j DROP",
		"ip6tables -F INPUT; ufw allow 8301; ufw allow 53; " + lab.EnableUFW,
	} {
		h.Sh(enable)
		caller.Refuses(curl, "(28)")
		caller.Sh("berth explain web | tr -s ' \n' ' ' | grep 'berth host doctor. on host-2'")
		h.FollowRules(h.Sh("berth host doctor"))
		caller.Sh(curl)
	}
}
