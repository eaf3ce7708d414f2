package firewall

import (
	"fmt"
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

func findIptables(run Run) Set {
	rules, err := run("iptables", "-w", "-S")
	// INPUT_ZONES is a chain of firewalld's iptables backend.
	if err != nil || strings.Contains(rules, "-N INPUT_ZONES") || !chainDrops(rules, "INPUT", map[string]bool{}) {
		return nil
	}
	return Set{{"iptables; also add these to the rules that are loaded at boot", iptablesCommands}}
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

func iptablesCommands(r Rule) (commands []string) {
	command := "iptables -I INPUT"
	if r.To.Is6() {
		command = "ip6tables -I INPUT"
	}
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
