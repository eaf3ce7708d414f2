package hostfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
)

func names(t *testing.T, dir string) []string {
	entries, err := os.ReadDir(dir)
	testutil.NoError(t, err)
	return plain.Each(entries, fs.DirEntry.Name)
}

// dieAt keeps the first step with a verb, and all later ones, from having an effect until revive is called.
func dieAt(t *testing.T, last string) (revive func()) {
	former, dead := Before, false
	Before = func(verb, _ string) error {
		if dead = dead || verb == last; dead {
			return errors.New("killed")
		}
		return nil
	}
	revive = func() { Before = former }
	t.Cleanup(revive)
	return revive
}

func TestCreate_LeavesNoPartOfAFile(t *testing.T) {
	root, err := OpenRoot(t.TempDir())
	testutil.NoError(t, err)
	revive := dieAt(t, "write")
	testutil.Equal(t, Self.Create(root, "key", []byte("secret")) != nil, true)
	testutil.Equal(t, slices.Contains(names(t, root.Name()), "key"), false)

	revive()
	testutil.NoError(t, Self.Create(root, "key", []byte("secret")))
	testutil.Equal(t, names(t, root.Name()), []string{"key"})
	info, err := root.Stat("key")
	testutil.NoError(t, errors.Join(err, root.Close()))
	testutil.Equal(t, info.Mode(), fs.FileMode(0o600))
	testutil.Equal(t, info.Size(), int64(6))
}

func TestWriteConfig_RemovesWhatAKilledRunHasLeft(t *testing.T) {
	dir := t.TempDir()
	revive := dieAt(t, "rename to")
	testutil.Equal(t, Self.WriteConfig(filepath.Join(dir, "a.yaml"), "encrypt: x") != nil, true)
	revive()
	testutil.NoError(t, Self.WriteConfig(filepath.Join(dir, "a.yaml"), "encrypt: y"))
	testutil.Equal(t, names(t, dir), []string{"a.yaml"})
}

func TestMkdir_LeavesAnExistingDirectoryAlone(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "var/berth")
	for i, mode := range []fs.FileMode{0o770, 0o700} {
		made, err := Self.Mkdir(dir, Self.UID, mode)
		testutil.NoError(t, err)
		testutil.Equal(t, made, i == 0)
		info, err := os.Stat(dir)
		testutil.NoError(t, err)
		testutil.Equal(t, info.Mode().Perm(), fs.FileMode(0o770))
	}
}

func TestStage_RemovesWhatAKilledRunHasLeft(t *testing.T) {
	parent := t.TempDir()
	stage := func(name string) (map[string][]byte, error) {
		return Stage(parent, func(dir string) error { return os.WriteFile(filepath.Join(dir, name), []byte("secret"), 0o600) })
	}
	revive := dieAt(t, "remove")
	_, _ = stage("first") // a killed run has no result
	testutil.Equal(t, len(names(t, parent)), 1)

	revive()
	files, err := stage("second")
	testutil.NoError(t, err)
	testutil.Equal(t, files, map[string][]byte{"second": []byte("secret")})
	testutil.Equal(t, len(names(t, parent)), 0)
}
