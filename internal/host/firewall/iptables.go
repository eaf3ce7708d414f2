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
	allow := "ufw allow in"
	if strings.Contains(rules, "-j DROP") || strings.Contains(rules, "-j REJECT") {
		allow = "ufw prepend allow in" // the first rule that matches decides
	}
	return Set{{"ufw", func(r Rule) []string {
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
	if err != nil || !chainDrops(beforeFrontend(rules), "INPUT", map[string]bool{}) {
		return nil
	}
	heading := program + "; for now: save the rules afterwards, for example with netfilter-persistent"
	return Set{{heading, func(r Rule) []string { return iptablesCommands(program, r) }}}
}

// frontendJump is where INPUT hands packets to ufw, or to firewalld with its iptables backend.
var frontendJump = regexp.MustCompile(`(?m)^-A INPUT -j (ufw-before-input|INPUT_ZONES)$`)

// beforeFrontend removes the rules that cannot drop a packet which a front end accepts: those of INPUT after the jump to
// it, the policy, and those for packets that belong to no connection.
func beforeFrontend(rules string) (kept string) {
	// A disabled ufw leaves its jump behind.
	active := strings.Contains(rules, "-N ufw-user-input") || strings.Contains(rules, "-N INPUT_ZONES")
	if !active || !frontendJump.MatchString(rules) {
		return rules
	}
	passed := false
	for line := range strings.Lines(rules) {
		passed = passed || frontendJump.MatchString(line)
		if !(passed && strings.HasPrefix(line, "-A INPUT ")) && !strings.HasPrefix(line, "-P INPUT ") &&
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

func iptablesCommands(program string, r Rule) (commands []string) {
	if r.To.Is6() {
		program = strings.Replace(program, "ip", "ip6", 1)
	}
	command := program + " -I INPUT"
	if r.Interface != "" {
		command += " -i " + iptablesInterface(r)
	}
	if r.To.IsValid() {
		command += " -d " + r.To.String()
	}
	if r.Port == 0 {
		return []string{command + " -j ACCEPT"}
	}
	for _, protocol := range r.protocols() {
		commands = append(commands, fmt.Sprintf("%s -p %s --dport %d -j ACCEPT", command, protocol, r.Port))
	}
	return commands
}

// iptablesInterface is the rule's interface as iptables and ufw spell it.
func iptablesInterface(r Rule) string {
	if r.onDockerBridge() {
		return "br-+"
	}
	return plain.Shell(r.Interface)
}
