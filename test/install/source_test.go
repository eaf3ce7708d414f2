//go:build hosts

// Package install tests what `make dist` builds, and the commands of docs/install.md. It builds in
// clones, and installs only in containers and temporary directories.
package install

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// sh runs a script in dir, without the variables of a make that runs the tests.
func sh(t *testing.T, dir, script string) string {
	t.Helper()
	out, err := try(dir, script)
	testutil.NoError(t, err)
	return out
}

func try(dir, script string) (string, error) {
	const clean = "unset MAKEFLAGS MAKELEVEL PREFIX DESTDIR SERVICE ARCH VERSION COMMIT HOMEPAGE DIST SOURCE_DATE_EPOCH\n"
	return lab.Run(nil, "bash", "-eo", "pipefail", "-c", clean+`cd "$0"`+"\n"+script, dir)
}

// clone makes dir a fresh clone of a repository that has the working tree as its only commit.
func clone(t *testing.T, dir string) {
	t.Helper()
	origin := t.TempDir()
	sh(t, ".", `
		unset "${!GIT_@}"
		export GIT_CONFIG_GLOBAL=/dev/null GIT_COMMITTER_DATE=2024-02-03T04:05:06Z
		git init -q --bare '`+origin+`'
		snapshot() { git --git-dir '`+origin+`' --work-tree . -c core.compression=0 \
			-c user.name=test -c user.email=test@localhost -c maintenance.auto=false "$@"; }
		snapshot add -A
		snapshot commit -qm snapshot
		git -C '`+origin+`' config core.compression 0
		git clone -q 'file://`+origin+`' '`+dir+`'`)
}

// debroot returns the directory into which the Makefile has unpacked Debian's package, and the
// assignment of LD_LIBRARY_PATH that its programs need.
func debroot(t *testing.T, name string) (dir, libraries string) {
	t.Helper()
	dir, err := filepath.Abs(filepath.Join(lab.Root, "build/debroot", name))
	testutil.NoError(t, err)
	libs, err := os.ReadFile(filepath.Join(dir, ".libs"))
	testutil.NoError(t, err)
	return dir, "LD_LIBRARY_PATH=" + strings.TrimSpace(string(libs))
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("want %q in:\n%.2000s", part, text)
		}
	}
}

// refused checks that a command has failed, and has said why.
func refused(t *testing.T, reason string) func(out string, err error) {
	return func(out string, err error) {
		t.Helper()
		if err == nil || !strings.Contains(out, reason) {
			t.Fatalf("want a failure with %q, got %v:\n%s", reason, err, out)
		}
	}
}
