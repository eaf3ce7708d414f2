package firewall

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"berth/internal/text/plain"
)

// These match the text of `nft list ruleset`. Not every build of nft can print JSON.
var (
	nftTable     = regexp.MustCompile(`(?ms)^table (ip|ip6|inet) (\S+) \{.*?^\}`)
	nftBaseChain = regexp.MustCompile(`chain (\S+) \{\s+(?:comment ".*"\s+)?type filter hook (input|output) ((?s).*?)\n\t\}`)
	nftJump      = regexp.MustCompile(`\s(jump|goto|vmap)\s`)
	nftDrop      = regexp.MustCompile(`\s(drop|reject)\b`)
)

type nftChain struct{ family, table, name, hook string }

// findNftables finds the input and output chains of tables that drop packets. An accept ends only its own chain, so each needs
// the rule. suffix selects the variant of iptables and ip6tables that manages the kernel's nftables.
func findNftables(run Run, suffix string) Set {
	ruleset, _ := run("nft", "list", "ruleset") // no nft: no tables
	var chains []nftChain
	for _, table := range nftTable.FindAllStringSubmatch(ruleset, -1) {
		for _, chain := range nftBaseChain.FindAllStringSubmatch(table[0], -1) {
			// A table may drop in one chain and accept everything in another, as netavark's does with input.
			filters := nftDrop.MatchString(chain[3]) || nftJump.MatchString(chain[3])
			if filters && nftDrop.MatchString(table[0]) && table[2] != "firewalld" {
				chains = append(chains, nftChain{table[1], table[2], chain[1], chain[2]})
			}
		}
	}
	forFile, others := findNftFile(chains)
	var found Set
	for _, c := range chains {
		if c.belongsTo(c.family+"tables"+suffix, run) {
			continue
		}
		heading := "nftables; for now"
		if slices.Contains(others, c) {
			heading += ", and again whenever the table " + c.table + " is made"
		}
		found = append(found, firewall{heading, func(r Rule) []string {
			return plain.Each(c.statements(r), func(s string) string { return "nft " + plain.Shell(s) })
		}})
	}
	return append(found, forFile...)
}

// belongsTo reports whether iptables manages the chain, which a native rule would break.
func (c nftChain) belongsTo(iptables string, run Run) bool {
	if c.family == "inet" || c.table != "filter" || c.name != strings.ToUpper(c.hook) {
		return false
	}
	_, err := run(iptables, "-w", "-S", c.name) // fails for a chain with native rules
	return err == nil
}

var nftWords = [...]struct{ hook, iface, addr, port string }{
	In:    {"input", "iifname", "daddr", "dport"},
	Out:   {"output", "oifname", "daddr", "dport"},
	Reply: {"output", "oifname", "saddr", "sport"},
}

// statements are in the syntax of a file. They put the rule before the chain's others.
func (c nftChain) statements(r Rule) (statements []string) {
	keys := nftWords[r.Direction]
	if keys.hook != c.hook {
		return nil
	}
	var match []string
	if prefix := r.bridgePrefix(); prefix != "" {
		match = append(match, keys.iface+` "`+prefix+`*"`)
	} else if r.Interface != "" {
		match = append(match, keys.iface+` "`+r.Interface+`"`)
	}
	if r.To.IsValid() {
		family := "ip"
		if r.To.Is6() {
			family = "ip6"
		}
		if c.family != "inet" && c.family != family {
			return nil
		}
		match = append(match, family+" "+keys.addr+" "+r.To.String())
	}
	for _, protocol := range r.protocols() {
		words := append([]string{"insert rule", c.family, c.table, c.name}, match...)
		if r.Port != 0 {
			words = append(words, fmt.Sprint(protocol, " ", keys.port, " ", r.Port))
		}
		statements = append(statements, strings.Join(words, " ")+" accept")
	}
	return statements
}
