// Package testrelease builds earlier releases of berth from the git history of this repository,
// for tests of upgrades and compatibility.
//
// Sources and binaries are cached in the user's cache directory, or in $BERTH_RELEASE_CACHE.
// Any number of test processes may share the cache.
package testrelease

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// The commits of the releases.
const (
	First   = "ed0e246" // 0.1.0, which has neither ACLs nor history
	Second  = "fca5729" // also calls itself 0.1.0
	Third   = "2220a5c" // 0.2.0
	Fourth  = "4f92454" // 0.3.0, the first with host certificates
	Fifth   = "3d74164" // 0.4.0, the first with the standby and `berth recover`
	Sixth   = "036ca50" // 0.5.0, the first with `berth domain`
	Seventh = "0076b40" // 0.6.0, the first with proofs of names

	// Last is the release from which most users upgrade to this build.
	Last = Seventh
)

// All lists the releases, oldest first.
var All = []string{First, Second, Third, Fourth, Fifth, Sixth, Seventh}

// Before reports whether one release is older than another.
func Before(commit, other string) bool { return slices.Index(All, commit) < slices.Index(All, other) }

// GoFlags is the environment variable for builds of releases. It has the Makefile's flags, so that
// the dependencies are compiled once.
const GoFlags = "GOFLAGS=-trimpath -gcflags=all=-dwarf=false"

// Compiler returns the go command for builds of releases.
func Compiler(t testing.TB) string {
	t.Helper()
	root, err := checkout()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(root, "scripts/test/go-as-released.sh")
}

func checkout() (string, error) { return output(exec.Command("git", "rev-parse", "--show-toplevel")) }

// Binary returns the path of berth as built from commit. The caller must not change the file.
// Without the commit in the history the test is skipped, or fails under CI=true.
func Binary(t testing.TB, commit string) string {
	t.Helper()
	source := Source(t, commit)
	path := filepath.Join(filepath.Dir(source), "berth")
	err := createOnce(path, func(tmp string) error {
		cmd := exec.Command(Compiler(t), "build", "-trimpath", "-buildvcs=false", "-o", tmp, "./cmd/berth")
		cmd.Dir = source
		// The flags of the test run, such as -race or -tags, are not those of a release.
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0", GoFlags, "GOWORK=off")
		_, err := output(cmd)
		return err
	})
	if err != nil {
		t.Fatalf("cannot build release %s: %v", commit, err)
	}
	return path
}

// Source returns a directory with the tree of commit. The caller must not change it.
// It skips or fails as Binary does.
func Source(t testing.TB, commit string) string {
	t.Helper()
	hash, err := output(exec.Command("git", "rev-parse", "--verify", commit+"^{commit}"))
	if err != nil {
		stop := t.Skipf
		if os.Getenv("CI") == "true" {
			stop = t.Fatalf
		}
		stop("release %s is not in the git history: use a full clone, or git fetch --unshallow (%v)",
			commit, err)
	}
	path := filepath.Join(cacheDir(), hash, "src")
	if err := createOnce(path, func(tmp string) error { return extract(hash, tmp) }); err != nil {
		t.Fatalf("cannot extract release %s: %v", commit, err)
	}
	return path
}

func cacheDir() string {
	if dir := os.Getenv("BERTH_RELEASE_CACHE"); filepath.IsAbs(dir) {
		return dir
	}
	if dir, err := os.UserCacheDir(); err == nil {
		return filepath.Join(dir, "berth-releases")
	}
	return filepath.Join(os.TempDir(), fmt.Sprint("berth-releases-", os.Getuid()))
}

func extract(hash, dir string) error {
	// In a subdirectory, git archives that subdirectory only.
	root, err := checkout()
	if err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	archive := dir + ".tar"
	defer os.Remove(archive)
	if _, err := output(exec.Command("git", "-C", root, "archive", "-o", archive, hash)); err != nil {
		return err
	}
	_, err = output(exec.Command("tar", "--no-same-owner", "-xf", archive, "-C", dir))
	return err
}

// createOnce makes path exist. The lock spares other processes the same work, and the rename
// keeps what an interrupted one left behind from being taken for a result.
func createOnce(path string, create func(tmp string) error) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return fmt.Errorf("%w: set BERTH_RELEASE_CACHE to a writable absolute path", err)
	}
	lock, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDONLY, 0o644)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	tmp := path + ".tmp"
	if err := os.RemoveAll(tmp); err != nil {
		return err
	}
	if err := create(tmp); err != nil {
		return err
	}
	return os.Rename(tmp, path)
}

func output(cmd *exec.Cmd) (string, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", cmd, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return strings.TrimSpace(string(out)), nil
}
