package firewall

import (
	"fmt"
	"regexp"
	"strings"

	"berth/internal/text/plain"
)

// findUFW reads ufw's chain, since `ufw status` is translated. That chain exists only while ufw is enabled.
func findUFW(run Run) Set {
	rules, err := run("iptables", "-w", "-S", "ufw-user-input")
	if err != nil {
		return nil
	}
	rules6, _ := run("ip6tables", "-w", "-S", "ufw6-user-input")
	rules += rules6
	allow := "ufw allow in"
	if strings.Contains(rules, "-j DROP") || strings.Contains(rules, "-j REJECT") {
		allow = "ufw prepend allow in" // the first rule that matches decides
	}
	return Set{{"ufw", func(r Rule) []string {
		if r.Direction != In { // whatever its policy is, ufw lets out responses and what the host sends to itself
			return nil
		}
		command := allow
		if r.Interface != "" {
			command += " on " + iptablesInterface(r)
		}
		if r.To.IsValid() {
			command += " to " + r.To.String()
		} else {
			command += " to any"
		}
		if r.Port != 0 {
			command += fmt.Sprint(" port ", r.Port)
		}
		if r.Protocol != "" {
			command += " proto " + r.Protocol
		}
		return []string{command}
	}}}
}

// findIptables finds the rules that the administrator has added with program, beside those of ufw and firewalld.
func findIptables(run Run, program string) Set {
	rules, err := run(program, "-w", "-S")
	rules = strings.ReplaceAll(rules, " ufw6-", " ufw-") // ufw has the same chains for IPv6
	drops := func(chain string) bool { return chainDrops(beforeFrontend(rules, chain), chain, map[string]bool{}) }
	if err != nil || !drops("INPUT") && !drops("OUTPUT") {
		return nil
	}
	heading := program + "; for now: save the rules afterwards, for example with netfilter-persistent"
	return Set{{heading, func(r Rule) []string {
		chain := iptablesWords[r.Direction].chain
		bothFamilies := r.Direction == Out && !r.To.IsValid() // input without an address is behind NAT, where IPv6 stays closed
		if !bothFamilies && r.To.Is6() != strings.HasPrefix(program, "ip6") || !drops(chain) {
			return nil
		}
		return plain.Each(iptablesRules(r), func(rule string) string { return program + " -I " + chain + rule })
	}}}
}

// frontendJumps are where a chain hands packets to ufw, or to firewalld with its iptables backend.
var frontendJumps = map[string]*regexp.Regexp{
	"INPUT":  regexp.MustCompile(`(?m)^-A INPUT -j (ufw-before-input|INPUT_ZONES)$`),
	"OUTPUT": regexp.MustCompile(`(?m)^-A OUTPUT -j ufw-before-output$`),
}

// beforeFrontend removes the rules that cannot drop a packet which a front end accepts: those of chain after the jump to
// it, the policy, and those for packets that belong to no connection.
func beforeFrontend(rules, chain string) (kept string) {
	frontendJump := frontendJumps[chain]
	// A disabled ufw leaves its jump behind.
	active := strings.Contains(rules, "-N ufw-user-input") || strings.Contains(rules, "-N INPUT_ZONES")
	if !active || !frontendJump.MatchString(rules) {
		return rules
	}
	passed := false
	for line := range strings.Lines(rules) {
		passed = passed || frontendJump.MatchString(line)
		if !(passed && strings.HasPrefix(line, "-A "+chain+" ")) && !strings.HasPrefix(line, "-P "+chain+" ") &&
			!strings.Contains(line, "--ctstate INVALID ") {
			kept += line
		}
	}
	return kept
}

// chainDrops reports whether a chain in the output of `iptables -S`, or one that it leads to, can drop a packet.
func chainDrops(rules, chain string, seen map[string]bool) bool {
	if chain == "DROP" || chain == "REJECT" || strings.Contains(rules, "-P "+chain+" DROP") {
		return true
	}
	seen[chain] = true
	for line := range strings.Lines(rules) {
		if !strings.HasPrefix(line, "-A "+chain+" ") {
			continue
		}
		words := strings.Fields(line)
		for i, target := range words[1:] {
			if (words[i] == "-j" || words[i] == "-g") && !seen[target] && chainDrops(rules, target, seen) {
				return true
			}
		}
	}
	return false
}

var iptablesWords = [...]struct{ chain, iface, addr, port string }{
	In:    {"INPUT", "-i", "-d", "--dport"},
	Out:   {"OUTPUT", "-o", "-d", "--dport"},
	Reply: {"OUTPUT", "-o", "-s", "--sport"},
}

// iptablesRules returns what follows the chain's name, for each protocol.
func iptablesRules(r Rule) []string {
	words, match := iptablesWords[r.Direction], ""
	if r.Interface != "" {
		match += " " + words.iface + " " + iptablesInterface(r)
	}
	if r.To.IsValid() {
		match += " " + words.addr + " " + r.To.String()
	}
	if r.Port == 0 {
		return []string{match + " -j ACCEPT"}
	}
	return plain.Each(r.protocols(), func(protocol string) string {
		return fmt.Sprintf("%s -p %s %s %d -j ACCEPT", match, protocol, words.port, r.Port)
	})
}

// iptablesInterface is the rule's interface as iptables and ufw spell it.
func iptablesInterface(r Rule) string {
	if prefix := r.bridgePrefix(); prefix != "" {
		return prefix + "+"
	}
	return plain.Shell(r.Interface)
}
