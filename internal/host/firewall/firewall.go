// Package firewall finds the programs that filter this host's packets, and writes rules in their syntax. It changes
// nothing: the firewall belongs to the administrator.
package firewall

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// Run runs a program and returns its output. Listing rules needs root.
type Run func(argv ...string) (string, error)

// Direction is the way of the packets that a Rule admits.
type Direction int

const (
	// In is for packets that arrive on the rule's interface.
	In Direction = iota
	// Out is for packets that this host sends, also to itself.
	Out
	// Reply is Out for responses: the rule's address and port are their source.
	Reply
)

// Rule admits packets, by default incoming ones. Any other zero field matches all of them.
type Rule struct {
	Direction Direction
	Interface string
	Subnet    netip.Prefix // of Interface, for firewalls whose rules cannot name an interface
	To        netip.Addr
	Protocol  string // tcp or udp; "" with a Port is both
	Port      uint16
}

// dockerBridge is the name that Docker gives the bridge of a user-defined network. The second form is Synology's.
var dockerBridge = regexp.MustCompile(`^(br-[0-9a-f]{12}|docker-[0-9a-f]{8})$`)

// bridgePrefix returns how the names of those bridges begin, or "" for another interface. The rule is to cover them all,
// since `docker compose up` makes new ones.
func (r Rule) bridgePrefix() string {
	return strings.TrimRight(dockerBridge.FindString(r.Interface), "0123456789abcdef")
}

// protocols returns those that need a rule each.
func (r Rule) protocols() []string {
	if r.Protocol == "" && r.Port != 0 {
		return []string{"udp", "tcp"}
	}
	return []string{r.Protocol}
}

// firewall is one that can drop packets.
type firewall struct {
	heading  string              // above its commands
	commands func(Rule) []string // none for a direction that it does not filter
}

// Set is the firewalls of a host. A packet has to pass each of them.
type Set []firewall

// Find returns the active firewalls. One that cannot be listed is missing.
func Find(run Run) Set {
	// The kernel has two filters for iptables, and the program of that name manages only one of them.
	nftSuffix := ""
	if version, _ := run("iptables", "-V"); strings.Contains(version, "legacy") {
		nftSuffix = "-nft"
	}
	found := slices.Concat(findUFW(run), findFirewalld(run))
	for _, family := range []string{"ip", "ip6"} {
		found = append(found, findIptables(run, family+"tables")...)
		if nftSuffix != "" {
			found = append(found, findIptables(run, family+"tables-nft")...)
		} else if tables, _ := run("cat", "/proc/net/"+family+"_tables_names"); strings.Contains(tables, "filter") { // listing would create it
			found = append(found, findIptables(run, family+"tables-legacy")...)
		}
	}
	return append(found, findNftables(run, nftSuffix)...)
}

// Allow returns the commands that add the rules, indented and ready for a shell. Lines for a file come last, under a
// heading that says so. It is "" for an empty set.
func (s Set) Allow(rules ...Rule) string {
	var lines []string
	for _, f := range s {
		for _, r := range rules {
			for _, command := range f.commands(r) {
				lines = append(lines, "    # "+f.heading, "    "+command)
			}
		}
	}
	return Gather(strings.Join(lines, "\n"))
}

// notForShell is in the heading of lines that are no commands.
const notForShell = "not for the shell"

// Gather moves the results of Allow and ForwardForDocker in a text to its end, as one block with each line once.
func Gather(text string) string {
	var lines, headings []string
	heading, commands := "", map[string][]string{}
	for line := range strings.SplitSeq(text, "\n") {
		switch {
		case !strings.HasPrefix(line, "    "):
			lines = append(lines, line)
		case strings.HasPrefix(line, "    # "):
			heading = line
		case commands[heading] == nil:
			headings, commands[heading] = append(headings, heading), []string{heading, line}
		case !slices.Contains(commands[heading], line):
			commands[heading] = append(commands[heading], line)
		}
	}
	slices.SortStableFunc(headings, func(a, b string) int { return strings.Count(a, notForShell) - strings.Count(b, notForShell) })
	for _, heading := range headings {
		lines = append(lines, commands[heading]...)
	}
	return strings.Join(lines, "\n")
}
