//go:build hosts

package hosts

import (
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// linkLocalClosed rejects output to link-local addresses, as Oracle Cloud's images do. $add takes the arguments of iptables.
const linkLocalClosed = `
	$add -N InstanceServices; $add -A OUTPUT -d 169.254.0.0/16 -j InstanceServices
	$add -A InstanceServices -p tcp -j REJECT --reject-with tcp-reset; $add -A InstanceServices -p udp -j REJECT
`

// outputPolicy has no rule for responses. It lets the host reach only its own network and the given addresses.
func outputPolicy(addrs string) string {
	return `echo "table inet site {
		chain outgoing { type filter hook output priority 0; policy drop; ip daddr { ${UPSTREAM%.*}.0/24, ` + addrs + ` } accept; }
	}" >/etc/nftables.conf; nft -f /etc/nftables.conf`
}

// TestOutputFilters runs the rules that berth prints on hosts that restrict what they send.
func TestOutputFilters(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	l.BuildPackage()
	works := func(l *lab.Lab, h *lab.Host) {
		h.Sh(bothWork + "; docker network create later; " + inContainer + "--network later glibc " + bothNames)
		h.Sh(inContainer + "--network host glibc " + bothNames)
		lacks(l.T, h.Sh("berth host doctor"), "[warn]")
	}
	const nftAgain = "nft delete table inet site; nft -f /etc/nftables.conf"
	for n, c := range []struct{ name, enable, reload string }{
		{"cloud", firewalls["iptables"] + "; add=iptables" + linkLocalClosed, "true"},
		{"cloud with firewalld", "systemctl start firewalld; " + startDocker + "\nadd='firewall-cmd --permanent --direct --add-passthrough ipv4'" +
			linkLocalClosed + "firewall-cmd --reload", "firewall-cmd --reload; " + startDocker},
		{"nftables", outputPolicy("127.0.0.1"), nftAgain},
		{"only responses", outputPolicy("127.0.0.1, 169.254.53.1"), nftAgain},
		{"ufw", lab.EnableUFW + "; ufw default deny outgoing; ufw allow out to $UPSTREAM", "ufw reload"},
	} {
		l.RunHost(n+2, c.name, func(l *lab.Lab, h *lab.Host) {
			h.Sh(c.enable + "\n" + installPackage + "; berth init")
			h.FollowRules(h.Refuses("berth init -yes", "a firewall blocks"))
			h.Sh("berth init -yes; " + c.reload)
			works(l, h)
		})
	}
	l.RunHost(1, "later", func(l *lab.Lab, h *lab.Host) {
		h.Sh(installPackage + "; berth init -yes; iptables -A INPUT -i docker0 -p tcp --dport 53 -j REJECT; add=iptables" + linkLocalClosed)
		h.Refuses("berth host doctor", "iptables -I OUTPUT")
		h.FollowRules(h.Refuses("berth doctor", "firewall blocks"))
		works(l, h)
	})
}
