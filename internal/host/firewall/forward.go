package firewall

import "strings"

// ForwardForDocker returns the commands that let Docker's containers through the chain FORWARD of iptables, or "" if that
// is not in their way. Docker adds such rules itself, except with its nftables backend, whose own table still admits
// only the published ports. The commands are indented like those of Set.Allow.
func ForwardForDocker(run Run) string {
	if _, err := run("nft", "list", "table", "ip", "docker-bridges"); err != nil {
		return ""
	}
	rules, _ := run("iptables", "-w", "-S") // no iptables: no such chain
	if !strings.Contains(rules, "-P FORWARD DROP") || strings.Contains(rules, "-o br-+ -j ACCEPT") {
		return ""
	}
	lines := []string{"# iptables; for now: save the rules afterwards, for example with netfilter-persistent"}
	ufw := strings.Contains(rules, "-N ufw-user-forward")
	if ufw {
		lines[0] = "# ufw"
	}
	for _, bridge := range []string{"docker0", "br-+"} {
		if ufw {
			lines = append(lines, "ufw route allow in on "+bridge, "ufw route allow out on "+bridge)
		} else {
			lines = append(lines, "iptables -I FORWARD -i "+bridge+" -j ACCEPT", "iptables -I FORWARD -o "+bridge+" -j ACCEPT")
		}
	}
	return "    " + strings.Join(lines, "\n    ")
}
