//go:build hosts

package lab

import (
	"regexp"
	"strings"
)

// EnableUFW turns ufw on with its defaults. It leaves the kernel's settings and log alone, which the hosts share.
const EnableUFW = `sed -i 's/^IPT_SYSCTL=.*/IPT_SYSCTL=/' /etc/default/ufw; ufw logging off; ufw --force enable`

var (
	firewallCommand = regexp.MustCompile(`(?m)^ +(ufw|nft|ip6?tables\S*|firewall-cmd) .*$`)
	// linesForFile matches a heading that names a file, and the lines below it.
	linesForFile = regexp.MustCompile(`(?m)^ +# .*(/etc/\S+\.conf).*\n((?: {4,}[^# ].*(?:\n|$))+)`)
)

// FollowRules runs the firewall commands in what berth has printed, and appends to a file what is printed for it. It
// reports whether there were any commands.
func (h *Host) FollowRules(printed string) bool {
	h.t.Helper()
	commands := firewallCommand.FindAllString(printed, -1)
	if len(commands) > 0 {
		h.Sh(strings.Join(commands, "\n"))
	}
	for _, m := range linesForFile.FindAllStringSubmatch(printed, -1) {
		h.Sh("cat >>" + m[1] + " <<'END'\n" + m[2] + "\nEND")
	}
	return len(commands) > 0
}

// Refuses runs a script that has to fail and to print each of the texts. It returns the output.
func (h *Host) Refuses(script string, texts ...string) string {
	h.t.Helper()
	out, err := h.Try(script)
	if err == nil {
		h.t.Fatalf("%s succeeds:\n%s", script, out)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			h.t.Fatalf("%s does not say %q:\n%s", script, text, out)
		}
	}
	return out
}
