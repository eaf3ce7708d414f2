//go:build releases

package releases

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// TestReplay plays the scripts in testdata/replay against each release and this build. Whatever a release
// returned, this build returns too, unless the script lists the difference. New fields are no difference.
//
// A script has one step per line, see player.play. A line that begins with a tab continues the one before.
// A difference follows its step, or precedes all steps if it concerns many:
//
//	! RELEASE,RELEASE /PATTERN/ REASON
//
// PATTERN matches the facts of those releases that this build lacks.
func TestReplay(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/replay/*.txt")
	testutil.NoError(t, err)
	atLeast(t, "scripts", len(files), 5)
	binaries := []string{candidate}
	for _, commit := range sample() {
		binaries = append(binaries, testrelease.Binary(t, commit))
	}
	var running sync.WaitGroup
	var turn sync.Mutex // lets one script run at a time, beside those with hosts, which mostly wait
	for _, file := range files {
		s := parseScript(t, readFile(t, file))
		running.Go(func() {
			onHosts := slices.ContainsFunc(s.steps, func(step string) bool { return strings.HasPrefix(step, "ON ") })
			if !onHosts {
				turn.Lock()
				defer turn.Unlock()
			}
			t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
				if onHosts {
					requireHosts(t)
				}
				s.replay(t, binaries)
			})
		})
	}
	running.Wait()
}

// replay takes this build, and then those of the releases in sample.
func (s script) replay(t *testing.T, binaries []string) {
	results := make([][]facts, len(binaries))
	var players sync.WaitGroup
	for i, name := range append([]string{"candidate"}, sample()...) {
		players.Go(func() {
			t.Run(name, func(t *testing.T) {
				results[i] = newPlayer(t, name, binaries[i]).playAll(s.steps)
			})
		})
	}
	if players.Wait(); t.Failed() {
		return
	}
	for i, commit := range sample() {
		for _, finding := range s.compare(commit, results[i+1], results[0]) {
			t.Error(finding)
		}
	}
}

type script struct {
	steps       []string
	differences []difference
}

const anyStep = -1

// difference is a known one between a release and this build.
type difference struct {
	step            int // or anyStep
	release, reason string
	facts           *regexp.Regexp
}

func parseScript(t *testing.T, text string) (s script) {
	for line := range strings.SplitSeq(strings.ReplaceAll(text, "\n\t", " "), "\n") {
		switch {
		case line == "" || line[0] == '#':
		case line[0] != '!':
			s.steps = append(s.steps, line)
		default:
			m := regexp.MustCompile(`^! (\S+) /(.+?)/ (\S.*)`).FindStringSubmatch(line)
			if m == nil {
				t.Fatalf("%q: want ! RELEASE,RELEASE /PATTERN/ REASON", line)
			}
			for release := range strings.SplitSeq(m[1], ",") {
				if !slices.Contains(testrelease.All, release) {
					t.Fatalf("%q: %s is no release", line, release)
				}
				d := difference{len(s.steps) - 1, release, m[3], regexp.MustCompile(m[2])}
				s.differences = append(s.differences, d)
			}
		}
	}
	return s
}

// compare returns the differences that are not listed, and the listed ones that do not occur.
func (s script) compare(release string, was, now []facts) (findings []string) {
	occurred := map[difference]bool{}
	for i, step := range s.steps {
		lost := slices.DeleteFunc(was[i].notIn(now[i]), func(fact string) (listed bool) {
			for _, d := range s.differences {
				if d.release == release && (d.step == i || d.step == anyStep) && d.facts.MatchString(fact) {
					occurred[d], listed = true, true
				}
			}
			return listed
		})
		if len(lost) > 0 {
			findings = append(findings, fmt.Sprintf("%.160s\n%s: %s\nnow:     %s",
				step, release, excerpt(lost), excerpt(now[i].notIn(was[i]))))
		}
	}
	for _, d := range s.differences {
		if d.release == release && !occurred[d] {
			findings = append(findings, fmt.Sprintf("%s no longer differs: /%s/ %s", release, d.facts, d.reason))
		}
	}
	return findings
}

func (f facts) notIn(other facts) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f)), func(fact string) bool { return other[fact] })
}

func excerpt(list []string) string {
	return fmt.Sprintf("%d facts %.160s", len(list), list[:min(len(list), 6)])
}

func TestReplay_ListIsExact(t *testing.T) {
	s := parseScript(t, "GET /a\n! fca5729 /^old$/ It was wrong.\nGET /b")
	old, changed := facts{"old": true}, facts{"new": true}
	findings := func(release string, now ...facts) int { return len(s.compare(release, []facts{old, old}, now)) }
	testutil.Equal(t, findings(testrelease.Second, changed, old), 0)
	testutil.Equal(t, findings(testrelease.Second, old, old), 1)
	testutil.Equal(t, findings(testrelease.Second, changed, changed), 1)
	testutil.Equal(t, findings(testrelease.Third, changed, old), 1)
}
