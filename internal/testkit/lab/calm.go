//go:build hosts

package lab

import (
	"fmt"
	"regexp"
	"strings"
)

// warningMark matches what marks a warning in the output of berth's commands.
var warningMark = regexp.MustCompile(`Warning:|\[warn\]|\[FAIL\]|^ *(WARNING|CRITICAL) |level=(WARN|ERROR)\b`)

// fullDisk is in a problem that the test machine has, and not the set-up.
const fullDisk = "is nearly full"

// unshownWarning returns an error if out has a kind of warning that shown lacks.
func unshownWarning(out, shown string) error {
	for line := range strings.Lines(out) {
		mark := strings.TrimSpace(warningMark.FindString(line))
		if !strings.Contains(shown, mark) && !strings.Contains(line, fullDisk) {
			return fmt.Errorf("a warning that the page does not show: %s", line)
		}
	}
	return nil
}

const (
	// agentLog prints the logs of the package's units, and of an agent in a container.
	agentLog = `journalctl --no-pager -o cat -u 'berth*'
		for id in $(docker ps -aq --filter label=com.docker.compose.service=berth); do docker logs $id 2>&1; done`

	// noProblems succeeds when /v1/health/problems is empty. The web UI shows that list.
	noProblems = `out=$(curl -fsS --unix-socket /var/lib/berth/cli.sock http://berth/v1/health/problems?advice); echo "$out"
		! echo "$out" | grep -o '"What": *"[^"]*' | grep -v '` + fullDisk + `'`
)

// RequireCalm fails the test unless the hosts look healthy: no problem is open, and no agent has ever logged a warning.
// A tutorial's test calls it when the set-up is done, before any fault.
func (l *Lab) RequireCalm(hosts ...*Host) {
	l.T.Helper()
	for _, h := range hosts {
		h.Await(Healthy)
		h.Await(noProblems)
		log := h.Sh(agentLog)
		if !strings.Contains(log, "level=INFO") {
			l.T.Errorf("%s has no log of an agent:\n%s", h.Name, log)
		}
		for line := range strings.Lines(log) {
			if warningMark.MatchString(line) {
				l.T.Errorf("%s is healthy, but has logged: %s", h.Name, line)
			}
		}
	}
}
