//go:build hosts

package lab

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"berth/internal/testkit/testutil"
)

// tutorialBlock matches an `sh hosts` block, and the `output` block that may follow it.
var tutorialBlock = regexp.MustCompile("(?s)```sh hosts\n(.*?)\n```\n(?:```output\n(.*?)```\n)?")

// Tutorial runs the `sh hosts` blocks of a page as they are printed, and compares their output with the page's. On the
// page, host-n has the address 10.0.0.n.
type Tutorial struct {
	Token string // replaces `berthjoin_...` in commands
	Dir   string // where commands run, on the hosts that have it; by default /root
	// IPv6Prefix is set if host-n has that prefix and n as its address.
	IPv6Prefix string

	lab   *Lab
	steps []*tutorialStep
}

type tutorialStep struct {
	script, output string
	used           bool
}

// ReadTutorial reads a page by its path in the repository, or with an anchor one section. The test must use each block.
func (l *Lab) ReadTutorial(name string) *Tutorial {
	page := &Tutorial{lab: l, Dir: "/root"}
	for _, m := range tutorialBlock.FindAllStringSubmatch(testutil.ReadPage(l.T, Root, name), -1) {
		page.steps = append(page.steps, &tutorialStep{script: m[1], output: m[2]})
	}
	l.T.Cleanup(func() {
		for _, step := range page.steps {
			if !step.used && !l.T.Failed() {
				l.T.Errorf("%s: this block was not run:\n%s", name, step.script)
			}
		}
	})
	return page
}

// find returns the first block that contains text.
func (p *Tutorial) find(text string) *tutorialStep {
	p.lab.T.Helper()
	for _, step := range p.steps {
		if strings.Contains(step.script, text) {
			step.used = true
			return step
		}
	}
	p.lab.T.Fatalf("the page has no block with %q", text)
	return nil
}

// Script returns the first block that contains text, for a test that runs it in its own way.
func (p *Tutorial) Script(text string) string {
	p.lab.T.Helper()
	return strings.ReplaceAll(p.find(text).script, "berthjoin_...", p.Token)
}

// Run runs the first block that contains text, once on each host. It returns the last output. A warning that the page
// does not show fails the test.
func (p *Tutorial) Run(text string, hosts ...*Host) (out string) {
	p.lab.T.Helper()
	for _, h := range hosts {
		out = h.Sh(fmt.Sprintf("if [ -d %[1]s ]; then cd %[1]s; fi\n%s", p.Dir, p.Script(text)))
		testutil.NoError(p.lab.T, p.compare(text, h, out))
	}
	return out
}

// RunOnTerminal is Run for a command whose output differs between a terminal and a pipe.
func (p *Tutorial) RunOnTerminal(text string, h *Host) string {
	p.lab.T.Helper()
	out := h.Sh("cat >/run/block <<'END OF BLOCK'\n" + p.Script(text) + "\nEND OF BLOCK\n" +
		"NO_COLOR=1 script -qec 'stty cols 120 rows 40; sh -e /run/block' /dev/null </dev/null")
	out = strings.TrimSpace(strings.ReplaceAll(out, "\r", ""))
	testutil.NoError(p.lab.T, p.compare(text, h, out))
	return out
}

// Look repeats a block that changes nothing until its output is the page's, whatever its exit status.
func (p *Tutorial) Look(text string, h *Host) {
	p.lab.T.Helper()
	testutil.Eventually(p.lab.T, Patience, 500*time.Millisecond, func() error {
		out, _ := h.Try(p.Script(text))
		return p.compare(text, h, out)
	})
}

func (p *Tutorial) compare(text string, h *Host, out string) error {
	step := p.find(text)
	out = strings.ReplaceAll(out, p.lab.Address(1), "10.0.0.") // host-n has the lab's address 10+n
	if p.IPv6Prefix != "" {
		out = regexp.MustCompile(`\[?`+p.IPv6Prefix+`(\d)\]?`).ReplaceAllString(out, "10.0.0.$1")
	}
	if step.output != "" && !testutil.MatchesPage(out, step.output) {
		return fmt.Errorf("on %s, %s gives\n%s\nand the page shows\n%s", h.Name, step.script, out, step.output)
	}
	if err := unshownWarning(out, step.output); err != nil {
		return fmt.Errorf("on %s, %s gives %w", h.Name, step.script, err)
	}
	return nil
}
