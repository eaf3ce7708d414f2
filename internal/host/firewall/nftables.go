package firewall

import (
	"fmt"
	"regexp"
	"strings"

	"berth/internal/text/plain"
)

// These match the text of `nft list ruleset`. Not every build of nft can print JSON.
var (
	nftTable      = regexp.MustCompile(`(?ms)^table (ip|ip6|inet) (\S+) \{.*?^\}`)
	nftInputChain = regexp.MustCompile(`chain (\S+) \{\s+(?:comment ".*"\s+)?type filter hook input `)
	nftDrop       = regexp.MustCompile(`\s(drop|reject)\b`)
)

type nftChain struct{ family, table, name string }

// findNftables finds the input chains of tables that drop packets. An accept ends only its own chain, so each needs the rule.
func findNftables(run Run) Set {
	ruleset, _ := run("nft", "list", "ruleset") // no nft: no tables
	var chains []nftChain
	for _, table := range nftTable.FindAllStringSubmatch(ruleset, -1) {
		for _, chain := range nftInputChain.FindAllStringSubmatch(table[0], -1) {
			c := nftChain{table[1], table[2], chain[1]}
			if nftDrop.MatchString(table[0]) && !c.hasFrontend(run) {
				chains = append(chains, c)
			}
		}
	}
	if chains == nil {
		return nil
	}
	const heading = "nftables; also add these to the file that is loaded at boot, such as /etc/nftables.conf"
	return Set{{heading, func(r Rule) (commands []string) {
		for _, c := range chains {
			commands = append(commands, c.commands(r)...)
		}
		return commands
	}}}
}

// hasFrontend reports whether the chain belongs to firewalld or iptables, which a native rule would break.
func (c nftChain) hasFrontend(run Run) bool {
	if c.family == "inet" || c.table != "filter" || c.name != "INPUT" {
		return c.table == "firewalld"
	}
	_, err := run("iptables", "-w", "-S", "INPUT") // fails for a chain with native rules
	return err == nil
}

func (c nftChain) commands(r Rule) (commands []string) {
	var match []string
	if r.onDockerBridge() {
		match = append(match, `iifname "br-*"`)
	} else if r.Interface != "" {
		match = append(match, `iifname "`+r.Interface+`"`)
	}
	if r.To.IsValid() {
		family := "ip"
		if r.To.Is6() {
			family = "ip6"
		}
		if c.family != "inet" && c.family != family {
			return nil
		}
		match = append(match, family+" daddr "+r.To.String())
	}
	for _, protocol := range r.protocols() {
		words := append([]string{"insert rule", c.family, c.table, c.name}, match...)
		if r.Port != 0 {
			words = append(words, fmt.Sprint(protocol, " dport ", r.Port))
		}
		commands = append(commands, "nft "+plain.Shell(strings.Join(words, " ")+" accept"))
	}
	return commands
}
