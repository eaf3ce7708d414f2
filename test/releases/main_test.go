//go:build releases

package releases

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

const root = "../.."

// candidate is the binary built from this tree.
var candidate string

// candidateVariable passes the candidate on to a process of testutil.Offline, which would otherwise build it again.
const candidateVariable = "RELEASES_CANDIDATE"

func TestMain(m *testing.M) {
	testagent.KeepRoutes() // building the releases and comparing their Go API downloads modules
	// The tests mostly wait for agents. -parallel is parsed later, and still wins.
	_ = flag.Set("test.parallel", "8")
	if os.Getenv(testutil.OfflineVariable) != "" {
		candidate = os.Getenv(candidateVariable)
		m.Run()
		return
	}
	dir, err := os.MkdirTemp("", "berth-candidate")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	candidate = filepath.Join(dir, "berth")
	build := goCommand(root, "build", "-o", candidate, "./cmd/berth")
	if out, err := build.CombinedOutput(); err != nil {
		panic(fmt.Sprintf("cannot build berth: %v\n%s", err, out))
	}
	if err := os.Setenv(candidateVariable, candidate); err != nil {
		panic(err)
	}
	m.Run()
}

func goCommand(dir string, args ...string) *exec.Cmd {
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "CGO_ENABLED=0", testrelease.GoFlags)
	return cmd
}

func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

type release struct{ commit, binary, source string }

// hasACLs also reports whether the release keeps a history.
func (r release) hasACLs() bool { return r.commit != testrelease.First }

// sample returns all releases, but with -short only the last and those in also.
func sample(also ...string) []string {
	return slices.DeleteFunc(slices.Clone(testrelease.All), func(commit string) bool {
		return testing.Short() && commit != testrelease.Last && !slices.Contains(also, commit)
	})
}

// eachRelease ignores -short. Tests of stored data and of the Go API must use it.
func eachRelease(t *testing.T, test func(*testing.T, release)) { eachOf(t, testrelease.All, test) }

func eachOf(t *testing.T, commits []string, test func(*testing.T, release)) {
	t.Parallel()
	for _, commit := range commits {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			test(t, release{commit, testrelease.Binary(t, commit), testrelease.Source(t, commit)})
		})
	}
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(path...))
	testutil.NoError(t, err)
	return string(b)
}

// referencePage returns a page of the release's reference, which lay directly in docs before 0.6.0.
func (r release) referencePage(t *testing.T, name string) string {
	t.Helper()
	if _, err := os.Stat(filepath.Join(r.source, "docs/reference")); err == nil {
		return readFile(t, r.source, "docs/reference", name)
	}
	return readFile(t, r.source, "docs", name)
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	testutil.NoError(t, err)
	return path
}

func matches(pattern, text string) [][]string {
	return regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1)
}

// atLeast keeps a test from passing because it has found nothing to compare.
func atLeast(t *testing.T, what string, got, want int) {
	t.Helper()
	t.Logf("%d %s", got, what)
	if got < want {
		t.Fatalf("found %d %s, want at least %d", got, what, want)
	}
}

// patience only ends a test that hangs; nothing asserts a speed.
const patience = time.Minute

func eventually(t *testing.T, f func() error) {
	t.Helper()
	testutil.Eventually(t, patience, 100*time.Millisecond, f)
}
