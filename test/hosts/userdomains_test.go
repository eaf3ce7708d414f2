//go:build hosts

package hosts

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// publicAddress is what the lab's upstream has for every name in example.com.
const publicAddress = "192.0.2.80"

// startNamed starts a container with host names.
func startNamed(h *lab.Host, service, names string) {
	h.Sh(fmt.Sprintf("docker run -d --name %s -p 8080 -l SERVICE_NAME=%[1]s -l 'SERVICE_HOSTS=%s' berth-webapp 8080; berth wait %[1]s",
		service, names))
}

func addressOf(name string) string {
	return "getent ahostsv4 " + name + ". | awk '/STREAM/ {print $1}'"
}

// TestUserDomains_BehindARouter has a dnsmasq that forwards to berth, and is also berth's upstream.
func TestUserDomains_BehindARouter(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	router := l.NewHost(2) // its own lookups are those of a laptop
	useRouter := "echo nameserver " + router.IP + " >/etc/resolv.conf"
	router.Await("docker info")
	router.Sh(useRouter + "; touch /etc/berth.conf")
	// dnsmasq counts the lab's public address as a private one.
	router.KeepRunning("router", "/usr/sbin/dnsmasq -k -C /etc/berth.conf --no-resolv --stop-dns-rebind --host-record=example.com,"+
		publicAddress+" --server="+l.Address(53))
	h := l.Cluster(1, exampleImage, useRouter)[0]
	h.Sh("berth domain add example.com")
	startNamed(h, "wiki", "wiki.example.com")
	startNamed(h, "berth-gateway", "*.apps.internal")

	inLab := strings.NewReplacer("10.0.0.1", h.IP, "10.0.0.2", h.IP, "9.9.9.9", l.Address(53))
	block := func(anchor string) string {
		section := testutil.ReadPage(t, lab.Root, "docs/domain.md#"+anchor)
		return inLab.Replace(regexp.MustCompile("(?s)```\\w*\n(.*?)```").FindStringSubmatch(section)[1])
	}
	forward := func(lines string) {
		router.Sh("echo '" + lines + "' >/etc/berth.conf; systemctl restart router")
		router.Await("getent hosts wiki.service.consul.")
		testutil.Equal(t, router.Sh(addressOf("wiki.example.com")), h.IP)
		testutil.Equal(t, router.Sh(addressOf("shop.apps.internal")), h.IP)
	}
	forward(block("forward-to-berth"))
	testutil.Equal(t, router.Sh(addressOf("loop.example.com")), "") // or else the manual's next step is needless

	h.Sh("echo '" + block("prevent-a-loop") + "' >/etc/berth/domains.yaml; berth reload")
	for _, client := range []*lab.Host{router, h} {
		testutil.Equal(t, client.Sh(addressOf("www.example.com")), publicAddress)
	}
	forward(h.Sh("berth host install --mode print --address " + h.IP + " | grep -E '^ *(server|rebind-domain-ok)='"))
	testutil.Equal(t, router.Sh(addressOf("www.example.com")), publicAddress)
}

// TestUserDomains_Resolved has a link whose search domains contain the user's.
func TestUserDomains_Resolved(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	h := l.Cluster(1, exampleImage, fmt.Sprintf(useResolved, l.Address(53), ""),
		"resolvectl domain eth0 example.com example.org; mkdir -p /etc/berth",
		"echo 'registrator: {allow_hosts: [internal, lan, corp, example.org]}' >/etc/berth/domains.yaml")[0]
	startNamed(h, "berth-gateway", "*.apps.internal")
	testutil.Equal(t, h.Sh(addressOf("shop.apps.internal")), h.IP)
	h.Await("berth doctor | grep '^No problems'")

	h.Sh(`systemd-run -u lookups sh -c 'while sleep 0.02; do getent hosts consul.service.consul. || echo failed; done >/root/lookups'`)
	h.Sh("berth domain add home.example.com")
	startNamed(h, "wiki", "wiki.home.example.com,wiki.example.org")
	h.Await(addressOf("wiki.home.example.com") + " | grep -x " + h.IP)
	for name, want := range map[string]string{
		"wiki.home.example.com": h.IP, "wiki.example.org": h.IP, "shop.apps.internal": h.IP,
		"www.home.example.com": publicAddress, "www.example.com": publicAddress,
	} {
		if got := h.Sh(addressOf(name)); got != want {
			t.Errorf("%s gives %q, want %s", name, got, want)
		}
	}
	h.Await("berth doctor | grep '^No problems'")
	h.Sh("berth domain add example.com") // the link's search domain, where its server has a wildcard
	startNamed(h, "git", "git.example.com")
	h.Await("resolvectl domain veth-berth | grep git.example.com")
	testutil.Equal(t, h.Sh("for i in $(seq 20); do "+addressOf("git.example.com")+"; done | sort -u"), h.IP)
	h.Sh("resolvectl domain eth0 lan ~office.corp")
	startNamed(h, "shop", "shop.lan,shop.office.corp")
	h.Await(addressOf("shop.lan") + " | grep -x " + h.IP + "; " + addressOf("shop.office.corp") + " | grep -x " + h.IP)
	startNamed(h, "blog", "blog.lan")
	testutil.Equal(t, h.Sh(addressOf("blog.lan")), h.IP) // its domain has a route already
	h.Sh("setpriv --reuid 65534 --regid 65534 --clear-groups berth host install --mode print 2>&1 | grep 'run this as root'")
	h.Sh("berth domain remove home.example.com")
	h.Await("resolvectl domain >/tmp/domains; ! grep '~home.example.com' /tmp/domains")
	testutil.Equal(t, h.Sh("systemctl stop lookups; cut -d' ' -f1 lookups | sort -u"), h.IP)

	for _, fault := range []string{"ip link del veth-berth", "resolvectl revert veth-berth", "systemctl restart systemd-resolved"} {
		h.Sh(fault)
		h.Await(addressOf("shop.lan") + " | grep -x " + h.IP)
	}
	lacks(t, h.Sh("resolvectl domain eth0 lan; berth host doctor"), "shop.lan")
	h.Sh("systemctl kill -s STOP berth-watch; ip link del veth-berth")
	h.Await("berth host doctor | grep 'does not route .*shop.lan'")
	h.Sh("systemctl kill -s CONT berth-watch")
	h.Sh("berth host install -yes -http-addr 127.0.0.1:1; grep '~example.org' /etc/systemd/resolved.conf.d/berth.conf")
	h.Sh("berth host uninstall; ! ip link show veth-berth")
}

// siteServer has the names of a LAN. It is only reached through tlsProxy.
const siteServer = "dnsmasq -k -z -R -a 127.0.9.53 --local=/lan/ --local=/internal/ --local=/example.org/ -A /example.com/192.0.2.99 " +
	"--host-record=nas.lan,pc.office.lan,192.0.2.7 --mx-host=mail.lan,nas.lan -H /etc/site.hosts"

// TestUserDomains_ResolvedChanges gives resolved TLS after the installation, which needs the link.
func TestUserDomains_ResolvedChanges(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	h := l.Cluster(1, exampleImage, fmt.Sprintf(useResolved, l.Address(53), ""), "resolvectl domain eth0 lan")[0]
	h.KeepRunning("site", siteServer)
	h.Sh("berth domain add example.org; berth domain add home.internal")
	startNamed(h, "shop", "shop.lan,mail.lan,office.lan,shop.example.org,shop.home.internal,*.apps.internal")
	startNamed(h, "blog", "blog.lan")
	h.Await("resolvectl domain veth-berth | grep blog.lan")

	h.Sh("UPSTREAM=127.0.9.53" + tlsProxy + "; resolvectl dns eth0 127.0.8.53#dns.test; systemctl restart systemd-resolved")
	h.Sh("berth host install -yes")
	h.Await("resolvectl dns veth-berth | grep 169.254.53.53")
	siteIsWhole := func() {
		t.Helper()
		for name, want := range map[string]string{"nas.lan": "192.0.2.7", "pc.office.lan": "192.0.2.7", "example.com": "192.0.2.99"} {
			testutil.Equal(t, h.Sh(addressOf(name)), want)
		}
		h.Sh("resolvectl query -t MX mail.lan | grep nas.lan")
		for _, name := range []string{"none.lan", "none.shop.lan", "none.shop.home.internal", "apps.internal"} {
			h.Refuses("resolvectl query "+name, "not found") // a loop would end in a timeout or SERVFAIL
		}
	}
	for _, event := range []string{"true", "systemctl restart systemd-resolved", "ip link del veth-berth"} {
		h.Sh(event)
		for _, name := range []string{"shop.lan", "shop.home.internal", "a.apps.internal"} {
			h.Await(addressOf(name) + " | grep -x " + h.IP)
		}
		siteIsWhole()
	}
	h.Sh("berth host doctor | grep 'does not route mail.lan, office.lan, shop.example.org to'")
	h.Sh("berth explain shop.example.org | grep 'shop.example.org does not resolve on this host'")
	h.Sh("docker rm -f blog")
	h.Await("resolvectl domain >/tmp/domains; ! grep blog.lan /tmp/domains")
	h.Sh("echo 192.0.2.8 git.lan >/etc/site.hosts; systemctl restart site")
	h.Await(addressOf("git.lan") + " | grep -x 192.0.2.8")
	startNamed(h, "git", "git.lan,wiki.lan")
	h.Await("resolvectl domain veth-berth | grep wiki.lan")
	h.Sh("rm /etc/site.hosts; systemctl restart site") // the name has moved to berth
	h.Sh("timeout 120 sh -c 'until resolvectl domain veth-berth | grep git.lan; do sleep 1; done'")
	h.Sh("systemctl stop berth")
	siteIsWhole()
	h.Sh("berth host uninstall; ! ip link show veth-berth")
}
