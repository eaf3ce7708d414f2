package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

const root = "../../.."

// goTest is a command of a suite, reduced to what selects tests.
type goTest struct {
	packages  []string
	run, skip string
	short     bool
}

func (c goTest) selects(dir, name string) bool {
	matches := func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(name) }
	// The packages below test need a build tag or have their own module, so a command must name them.
	covered := slices.Contains(c.packages, dir) || slices.Contains(c.packages, "...") && !strings.HasPrefix(dir, "test/")
	return covered && matches(c.run) && (c.skip == "" || !matches(c.skip))
}

// dryRun returns the commands that make would run, each as its words.
func dryRun(t *testing.T, targets ...string) (commands [][]string) {
	t.Helper()
	cmd := exec.Command("make", append([]string{"--dry-run", "-C", root}, targets...)...)
	cmd.Env = append(os.Environ(), "MAKEFLAGS=")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	for line := range strings.Lines(strings.NewReplacer("\\\n", " ", "''", "^$", "'", "").Replace(string(out))) {
		commands = append(commands, strings.Fields(line))
	}
	return commands
}

// goTests returns the commands of the suites of these stages.
func goTests(t *testing.T, stages ...string) (found []goTest) {
	for _, words := range dryRun(t, stages...) {
		runner := slices.Index(words, "./internal/testkit/suites")
		if runner < 1 || words[runner-1] != "run" {
			continue
		}
		for _, suite := range words[runner+1:] {
			if suite == barrier || suite == "-keep-going" {
				continue
			}
			for _, words := range dryRun(t, suite) {
				// The race detector and the tag portable repeat tests, and must not stand in for their plain runs.
				if slices.Contains(words, "-count=1") && !slices.Contains(words, "-race") && !slices.Contains(words, "portable") {
					found = append(found, parseGoTest(words))
				}
			}
		}
	}
	return found
}

func parseGoTest(words []string) (c goTest) {
	for i, word := range words {
		switch {
		case word == "-short":
			c.short = true
		case word == "-run":
			c.run = words[i+1]
		case word == "-skip":
			c.skip = words[i+1]
		case word == "." && words[0] == "cd":
			c.packages = append(c.packages, words[1])
		case strings.HasPrefix(word, "./"):
			c.packages = append(c.packages, word[2:])
		}
	}
	return c
}

var testFunc = regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\)`)

// testNames returns the tests of a directory, and a name that a new one may have.
func testNames(t *testing.T, dir string) []string {
	files, err := filepath.Glob(filepath.Join(root, dir, "*_test.go"))
	if len(files) == 0 {
		t.Fatalf("%s has no tests: %v", dir, err)
	}
	names := []string{"TestAnyNewName"}
	for _, file := range files {
		text, err := os.ReadFile(file)
		testutil.NoError(t, err)
		for _, m := range testFunc.FindAllSubmatch(text, -1) {
			names = append(names, string(m[1]))
		}
	}
	return names
}

func TestStages_LeaveNoTestOutByItsName(t *testing.T) {
	testutil.Long(t)
	if _, err := exec.LookPath("make"); err != nil {
		t.Skip(err)
	}
	ci := goTests(t, "test-static", "test", "test-system")
	whole := slices.DeleteFunc(append(goTests(t, "test-long"), ci...), func(c goTest) bool { return c.short })
	for _, dir := range strings.Fields("cmd/berth test/browser test/compat test/docs test/e2e test/fault test/hosts test/install test/releases") {
		for _, name := range testNames(t, dir) {
			selects := func(c goTest) bool { return c.selects(dir, name) }
			if !slices.ContainsFunc(ci, selects) {
				t.Errorf("%s: no suite of CI selects %s: let a long test call testutil.Long instead", dir, name)
			}
			// The command for all of test/compat is in its script.
			if dir != "test/compat" && !slices.ContainsFunc(whole, selects) {
				t.Errorf("%s: no stage selects %s without -short, so as a long test it would never run", dir, name)
			}
		}
	}
}
