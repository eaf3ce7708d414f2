package firewall

import (
	"errors"
	"net/netip"
	"os"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// test/hosts applies the commands to the real firewalls.

func outputs(byCommand map[string]string) Run {
	return func(argv ...string) (string, error) {
		if out, ok := byCommand[strings.Join(argv, " ")]; ok {
			return out, nil
		}
		return "", errors.New("exit status 1")
	}
}

func table(name, chain, policy string) string {
	return "table " + name + " {\n\tchain " + chain + " {\n\t\ttype filter hook input priority filter; policy " +
		policy + ";\n\t}\n}\n"
}

var query = Rule{
	Interface: "br-0123456789ab", Subnet: netip.MustParsePrefix("172.18.0.0/16"),
	To: netip.MustParseAddr("172.17.0.1"), Protocol: "udp", Port: 53,
}

func withoutHeadings(text string) (lines []string) {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line[0] != '#' {
			lines = append(lines, line)
		}
	}
	return lines
}

func TestMain(m *testing.M) {
	nftFiles = nil // the machine's
	m.Run()
}

func TestAllow_TheFileGetsOnlyItsOwnChains(t *testing.T) {
	dir := t.TempDir()
	nftFiles = []string{dir + "/missing.conf", dir + "/main.conf"}
	defer func() { nftFiles = nil }()
	own, other := table("inet site", "in", "drop"), table("inet ban", "in", "drop")
	for name, text := range map[string]string{
		"/main.conf": "# table inet ban {\ninclude \"" + dir + "/*.conf\"\n", "/site.conf": own,
	} {
		testutil.NoError(t, os.WriteFile(dir+name, []byte(text), 0o600))
	}
	text := Find(outputs(map[string]string{"nft list ruleset": own + other})).Allow(query)
	forShell, forFile, _ := strings.Cut(text, "at the end of "+dir+"/main.conf\n")
	testutil.Equal(t, len(withoutHeadings(forShell)), 2)
	testutil.Equal(t, withoutHeadings(forFile), []string{
		"add table inet site; add chain inet site in",
		`insert rule inet site in iifname "br-*" ip daddr 172.17.0.1 udp dport 53 accept`,
	})
}

func TestFind_OnlyWhatCanDropInput(t *testing.T) {
	const (
		iptables, input, ufw, nft = "iptables -w -S", "iptables -w -S INPUT", "iptables -w -S ufw-user-input", "nft list ruleset"

		ufwChains = "-N ufw-user-input\n-A INPUT -j ufw-before-input\n-A ufw-before-input -j DROP\n"
		insert    = " -I INPUT -i br-+ -d 172.17.0.1 -p udp --dport 53 -j ACCEPT"
		nftRule   = ` iifname "br-*" ip daddr 172.17.0.1 udp dport 53 accept'`
		richRule  = "--zone=dmz --add-rich-rule='rule family=ipv4 source address=172.18.0.0/16 " +
			"destination address=172.17.0.1 port port=53 protocol=udp accept'"
	)
	for name, c := range map[string]struct {
		host map[string]string
		want []string
	}{
		"only Docker": {map[string]string{
			iptables: "-P INPUT ACCEPT\n-P FORWARD DROP\n-A DOCKER -j DROP\n", nft: table("inet filter", "input", "accept"),
		}, nil},
		"ufw, seen by three programs": {map[string]string{
			ufw: "", input: "", iptables: "-P INPUT DROP\n" + ufwChains + "-A INPUT -j DROP\n", nft: table("ip filter", "INPUT", "drop"),
		}, []string{"ufw allow in on br-+ to 172.17.0.1 port 53 proto udp"}},
		"a drop before ufw": {map[string]string{ufw: "", iptables: "-A INPUT -p udp -j DROP\n" + ufwChains},
			[]string{"ufw allow in on br-+ to 172.17.0.1 port 53 proto udp", "iptables" + insert}},
		"legacy rules beside iptables-nft": {map[string]string{
			"cat /proc/net/ip_tables_names": "nat\nfilter\n", "iptables-legacy -w -S": "-P INPUT DROP\n",
		}, []string{"iptables-legacy" + insert}},
		"rules of iptables-nft beside legacy ones": {map[string]string{
			"iptables -V": "iptables v1.8.9 (legacy)", input: "", nft: table("ip filter", "INPUT", "drop"),
			"iptables-nft -w -S": "-P INPUT DROP\n", "iptables-nft -w -S INPUT": "",
		}, []string{"iptables-nft" + insert}},
		"a zone for the bridge's subnet": {map[string]string{
			"systemctl --quiet is-active firewalld.service": "",
			"firewall-cmd --get-active-zones":               "docker\n  interfaces: br-0123456789ab\ndmz\n  sources: 172.16.0.0/12\n",
		}, []string{"firewall-cmd " + richRule, "firewall-cmd --permanent " + richRule}},
		"a drop two chains down": {map[string]string{iptables: "-A INPUT -j a\n-A a -j a\n-A a -g b\n-A b -j DROP\n"},
			[]string{"iptables" + insert}},
		"several tables": {map[string]string{
			nft: table("ip filter", "INPUT", "drop") + table("ip6 six", "in", "drop") + table("inet site", "in", "drop"),
		}, []string{"nft 'insert rule ip filter INPUT" + nftRule, "nft 'insert rule inet site in" + nftRule}},
		"only IPv6 is filtered": {map[string]string{nft: table("ip6 six", "in", "drop")}, nil},
		"a bridge outside Docker's zone": {map[string]string{
			"systemctl --quiet is-active firewalld.service": "", nft: table("inet firewalld", "filter_INPUT", "drop"),
			"firewall-cmd --get-active-zones": "docker\n  interfaces: docker0\n", "firewall-cmd --get-default-zone": "dmz\n",
		}, []string{"firewall-cmd " + richRule, "firewall-cmd --permanent " + richRule}},
	} {
		t.Run(name, func(t *testing.T) {
			text := Find(outputs(c.host)).Allow(query, query)
			testutil.Equal(t, withoutHeadings(text), c.want)
			testutil.Equal(t, text == "", c.want == nil)
		})
	}
}

func FuzzFind(f *testing.F) {
	f.Add("-A INPUT -j a\n-A a -j DROP\n")
	f.Add(table("inet site", "in", "drop"))
	f.Add("docker (default)\n  interfaces: br-0123456789ab\n")
	f.Fuzz(func(t *testing.T, out string) {
		found := Find(outputs(map[string]string{
			"iptables -w -S": out, "nft list ruleset": out, "firewall-cmd --get-active-zones": out,
			"systemctl --quiet is-active firewalld.service": "",
		}))
		for line := range strings.Lines(found.Allow(query)) {
			if !strings.HasPrefix(line, "    # ") && !strings.Contains(line, "172.17.0.1") {
				t.Errorf("a command without the destination: %q", line)
			}
		}
	})
}

func TestFind_EachFamilyHasItsOwnRules(t *testing.T) {
	const (
		drop, insert = "-P INPUT DROP\n", " -I INPUT -d 2001:db8::1 -j ACCEPT"
		ufw          = drop + "-N ufw6-user-input\n-A INPUT -j ufw6-before-input\n"
	)
	for want, host := range map[string]map[string]string{
		"":                                    {"iptables -w -S": drop},
		"ip6tables" + insert:                  {"ip6tables -w -S": drop, "ip6tables -w -S INPUT": "", "nft list ruleset": table("ip6 filter", "INPUT", "drop")},
		"ip6tables-legacy" + insert:           {"cat /proc/net/ip6_tables_names": "filter\n", "ip6tables-legacy -w -S": drop},
		"ufw allow in to 2001:db8::1":         {"iptables -w -S ufw-user-input": "", "ip6tables -w -S": ufw},
		"ufw prepend allow in to 2001:db8::1": {"iptables -w -S ufw-user-input": "", "ip6tables -w -S ufw6-user-input": "-j DROP"},
	} {
		found := Find(outputs(host))
		testutil.Equal(t, strings.Join(withoutHeadings(found.Allow(Rule{To: netip.MustParseAddr("2001:db8::1")})), "\n"), want)
		testutil.Equal(t, strings.Contains(found.Allow(query, Rule{Port: 8301}), "ip6"), false)
	}
}

func TestFind_OnlyAnInputChainThatCanDrop(t *testing.T) {
	for rule, filters := range map[string]bool{
		"ip saddr 10.88.0.0/16 meta l4proto { tcp, udp } th dport 53 accept": false, // netavark's
		"jump other": true, "iifname vmap @zones": true, "tcp dport 22 reject": true,
	} {
		ruleset := "table inet any {\n\tchain INPUT {\n\t\ttype filter hook input priority filter; policy accept;\n\t\t" + rule +
			"\n\t}\n\n\tchain other {\n\t\tct state invalid drop\n\t}\n}\n"
		testutil.Equal(t, len(Find(outputs(map[string]string{"nft list ruleset": ruleset}))) > 0, filters)
	}
}

func TestAllow_CoversAllOfSynologysBridges(t *testing.T) {
	found := Find(outputs(map[string]string{"iptables -w -S": "-P INPUT DROP\n"}))
	for bridge, want := range map[string]string{"docker-0123abcd": "docker-+", "docker0": "docker0", "docker-lan": "docker-lan"} {
		testutil.Equal(t, withoutHeadings(found.Allow(Rule{Interface: bridge})), []string{"iptables -I INPUT -i " + want + " -j ACCEPT"})
	}
}

func TestForwardForDocker(t *testing.T) {
	const backend, drop, ufw = "nft list table ip docker-bridges", "-P FORWARD DROP\n", "-N ufw-user-forward\n"
	for rules, want := range map[string]string{
		drop:                        "iptables -I FORWARD -o br-+ -j ACCEPT",
		drop + ufw:                  "ufw route allow out on br-+",
		"-P FORWARD ACCEPT\n" + ufw: "",
		drop + ufw + "-A ufw-user-forward -o br-+ -j ACCEPT\n": "",
	} {
		lines := append([]string{""}, withoutHeadings(ForwardForDocker(outputs(map[string]string{backend: "", "iptables -w -S": rules})))...)
		testutil.Equal(t, lines[len(lines)-1], want)
		testutil.Equal(t, ForwardForDocker(outputs(map[string]string{"iptables -w -S": rules})), "")
	}
}

func TestGather(t *testing.T) {
	const file = "    # nftables; " + notForShell + "\n"
	testutil.Equal(t, Gather("\n  DNS:\n    # ufw\n    dns\n"+file+"    table\n    rule 1"+
		"\n  services:\n    # ufw\n    dns\n    ports\n"+file+"    table\n    rule 2\n  forwarding:\n    # iptables\n    forward"),
		"\n  DNS:\n  services:\n  forwarding:\n    # ufw\n    dns\n    ports\n    # iptables\n    forward\n"+file+"    table\n    rule 1\n    rule 2")
	testutil.Equal(t, Gather(""), "")
}
