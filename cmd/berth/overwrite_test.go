package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"berth/internal/testkit/testutil"
)

const usersData = "the user's data\n"

func putUsersFile(t *testing.T, name string) {
	t.Helper()
	testutil.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
	testutil.NoError(t, os.WriteFile(name, []byte(usersData), 0o600))
}

func wantUsersFile(t *testing.T, name string) {
	t.Helper()
	if text, err := os.ReadFile(name); string(text) != usersData {
		t.Errorf("%s has %q (%v)", name, text, err)
	}
}

func debugInto(t *testing.T, output string, flags ...string) result {
	a := newFakeAgent(t, map[string]string{"GET /v1/agent/self": "{}"})
	args := []string{"debug", "-interval", "1s", "-duration", "1s", "-capture", "agent", "-output", output}
	return a.ask(t, append(args, flags...)...)
}

func TestDebug_RefusesWhatExists(t *testing.T) {
	for name, c := range map[string]struct{ existing, output, archive string }{
		"directory":       {"case/notes", "case", "true"},
		"trailing slash":  {"case/notes", "case/", "true"},
		"detour":          {"case/notes", "case/new/..", "true"},
		"file":            {"case", "case", "true"},
		"archive":         {"case.tar.gz", "case", "true"},
		"earlier capture": {"case/agent.json", "case", "false"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			putUsersFile(t, filepath.Join(dir, c.existing))
			r := debugInto(t, dir+"/"+c.output, "-archive="+c.archive)
			if r.status != 1 || !strings.Contains(r.stderr, "exists: choose another -output") {
				t.Errorf("got %+v", r)
			}
			wantUsersFile(t, filepath.Join(dir, c.existing))
			entries, _ := os.ReadDir(dir)
			testutil.Equal(t, len(entries), 1)
		})
	}
}

func TestDebug_NewDirectoryWithSlash(t *testing.T) {
	t.Parallel()
	parent := filepath.Join(t.TempDir(), "parent")
	testutil.Equal(t, debugInto(t, parent+"/new/").status, 0)
	left, _ := filepath.Glob(parent + "/*")
	testutil.Equal(t, left, []string{parent + "/new.tar.gz"})
}

func TestDebug_WithoutArchiveAddsToADirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	putUsersFile(t, dir+"/notes")
	testutil.Equal(t, debugInto(t, dir, "-archive=false").status, 0)
	wantUsersFile(t, dir+"/notes")
	_, err := os.Stat(dir + "/agent.json")
	testutil.NoError(t, err)
}

func TestSnapshot_SaveReplacesOnlyRegularFiles(t *testing.T) {
	a := newFakeAgent(t, map[string]string{"GET /v1/snapshot": string(snapshotFile(t, false))})
	pipe := filepath.Join(t.TempDir(), "pipe")
	testutil.NoError(t, syscall.Mkfifo(pipe, 0o600))
	if r := a.ask(t, "snapshot", "save", pipe); r.status != 1 || !strings.Contains(r.stderr, "name a regular file") {
		t.Errorf("got %+v", r)
	}
	info, err := os.Lstat(pipe)
	testutil.NoError(t, err)
	testutil.Equal(t, info.Mode().Type(), fs.ModeNamedPipe)
}

func TestAutocomplete_KeepsLinesThatOnlyMentionIt(t *testing.T) {
	const own = "# autocomplete for berth\nalias check='./complete setup' # berth\n"
	home, files := t.TempDir(), []string{".bashrc", ".zshrc", ".config/fish/config.fish"}
	for _, file := range files {
		putUsersFile(t, filepath.Join(home, file))
		testutil.NoError(t, os.WriteFile(filepath.Join(home, file), []byte(own), 0o600))
	}
	for _, flag := range []string{"-autocomplete-install", "-autocomplete-uninstall"} {
		testutil.Equal(t, berthCommand(t, []string{"HOME=" + home}, "", flag).status, 0)
	}
	for _, file := range files {
		text, _ := os.ReadFile(filepath.Join(home, file))
		testutil.Equal(t, string(text), own)
	}
}
