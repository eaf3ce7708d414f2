package firewall

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"berth/internal/text/plain"
)

func findFirewalld(run Run) Set {
	// firewall-cmd is slow to start, also when the daemon does not run.
	if _, err := run("systemctl", "--quiet", "is-active", "firewalld.service"); err != nil {
		return nil
	}
	readZones := sync.OnceValues(func() (map[string]string, string) {
		active, _ := run("firewall-cmd", "--get-active-zones")
		defaultZone, _ := run("firewall-cmd", "--get-default-zone")
		return parseZones(active), strings.TrimSpace(defaultZone)
	})
	hasDirectOutput := sync.OnceValue(func() bool {
		rules, _ := run("firewall-cmd", "--direct", "--get-all-rules")
		passthroughs, _ := run("firewall-cmd", "--direct", "--get-all-passthroughs")
		return strings.Contains(rules+passthroughs, " OUTPUT ")
	})
	denies := map[string]bool{} // by zone
	return Set{{"firewalld; for now and for later boots", func(r Rule) (commands []string) {
		if r.Direction != In {
			if !hasDirectOutput() {
				return nil
			}
			return directCommands(r)
		}
		zones, defaultZone := readZones()
		zone := cmp.Or(zoneOfSource(zones, r.Subnet), zones[r.Interface], defaultZone, "public")
		if _, known := denies[zone]; !known {
			rules, _ := run("firewall-cmd", "--zone="+zone, "--list-rich-rules")
			denies[zone] = nftDrop.MatchString(rules)
		}
		for _, protocol := range r.protocols() {
			rule := richRule(r, protocol, zone)
			if denies[zone] { // at equal priority, rules that deny come first. Versions before 0.7 have no priorities.
				rule = strings.Replace(rule, "rule", "rule priority=-32768", 1)
			}
			// Two commands, since a reload would also drop the administrator's runtime rules.
			add := "--zone=" + plain.Shell(zone) + " --add-rich-rule=" + plain.Shell(rule)
			commands = append(commands, "firewall-cmd "+add, "firewall-cmd --permanent "+add)
		}
		return commands
	}}}
}

// directCommands admit output, which no zone filters, before the other direct rules.
func directCommands(r Rule) (commands []string) {
	family := "ipv4"
	if r.To.Is6() {
		family = "ipv6"
	}
	for _, rule := range iptablesRules(r) {
		add := "--direct --add-rule " + family + " filter OUTPUT -32768" + rule
		commands = append(commands, "firewall-cmd "+add, "firewall-cmd --permanent "+add)
	}
	return commands
}

// parseZones returns the zone of each interface and source in the output of --get-active-zones.
func parseZones(text string) map[string]string {
	zones, zone := map[string]string{}, ""
	for line := range strings.Lines(text) {
		switch words := strings.Fields(line); {
		case len(words) == 0:
		case line[0] != ' ':
			zone = words[0]
		case words[0] == "interfaces:" || words[0] == "sources:":
			for _, iface := range words[1:] {
				zones[iface] = zone
			}
		}
	}
	return zones
}

// zoneOfSource returns the zone that has the subnet as a source, which counts before the interface, or "".
func zoneOfSource(zones map[string]string, subnet netip.Prefix) string {
	for _, text := range slices.Sorted(maps.Keys(zones)) {
		if source, err := netip.ParsePrefix(text); err == nil && source.Contains(subnet.Addr()) && source.Bits() <= subnet.Bits() {
			return zones[text]
		}
	}
	return ""
}

// richRule names the source, since a rich rule cannot name an interface and the zone may also have the LAN's.
func richRule(r Rule, protocol, zone string) string {
	rule := "rule"
	if r.To.Is6() {
		rule += " family=ipv6"
	} else if r.To.Is4() {
		rule += " family=ipv4"
	}
	if r.Subnet.IsValid() && zone != "docker" { // which has only bridges, and gets the future ones too
		rule += " source address=" + r.Subnet.String()
	}
	if r.To.IsValid() {
		rule += " destination address=" + r.To.String()
	}
	if r.Port != 0 {
		rule += fmt.Sprintf(" port port=%d protocol=%s", r.Port, protocol)
	}
	return rule + " accept"
}
