package firewall

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestAllow_OnlyWhatCanDropOutput(t *testing.T) {
	const (
		iptables, nft = "iptables -w -S", "nft list ruleset"

		cloud = "-A OUTPUT -j cloud\n-A cloud -p udp -j REJECT\n"
		ufw   = "-P OUTPUT DROP\n-N ufw-user-input\n-A OUTPUT -j ufw-before-output\n"
	)
	withOutput := func(policy string) string {
		return strings.Replace(table("inet site", "in", "drop"), "\n",
			"\n\tchain out {\n\t\ttype filter hook output priority filter; policy "+policy+"\n\t}\n", 1)
	}
	forIptables := []string{
		"iptables -I OUTPUT -o lo -d 172.17.0.1 -p udp --dport 53 -j ACCEPT",
		"iptables -I OUTPUT -s 172.17.0.1 -p udp --sport 53 -j ACCEPT",
	}
	forNft := []string{
		`nft 'insert rule inet site out oifname "lo" ip daddr 172.17.0.1 udp dport 53 accept'`,
		"nft 'insert rule inet site out ip saddr 172.17.0.1 udp sport 53 accept'",
	}
	for name, c := range map[string]struct {
		host map[string]string
		want []string
	}{
		"only input":         {map[string]string{iptables: "-P INPUT DROP\n", nft: withOutput("accept;")}, nil},
		"ufw":                {map[string]string{iptables: ufw, iptables + " ufw-user-input": ""}, nil},
		"a chain before ufw": {map[string]string{iptables: cloud + ufw}, forIptables},
		"a policy":           {map[string]string{nft: withOutput("drop;")}, forNft},
		"a jump":             {map[string]string{nft: withOutput("accept;\n\t\tjump other")}, forNft},
	} {
		t.Run(name, func(t *testing.T) {
			text := Find(outputs(c.host)).Allow(
				Rule{Direction: Out, Interface: "lo", To: query.To, Protocol: "udp", Port: 53},
				Rule{Direction: Reply, To: query.To, Protocol: "udp", Port: 53})
			testutil.Equal(t, withoutHeadings(text), c.want)
		})
	}
}
