package hostinit

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"berth/daemon/options"
	"berth/internal/join/enroll"
	"berth/internal/testkit/testutil"
)

func TestHasEnrolled_FindsTheDataDirectoryInAFile(t *testing.T) {
	dir := t.TempDir()
	var src options.Sources
	src.Files = []string{filepath.Join(dir, "agent.yaml")}
	testutil.NoError(t, os.WriteFile(src.Files[0], []byte("data_dir: "+dir), 0o600))
	testutil.Equal(t, HasEnrolled(src), false)
	testutil.NoError(t, os.Mkdir(filepath.Join(dir, enroll.SettingsDir), 0o700))
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, enroll.SettingsDir, FileName), []byte(fileHeader), 0o600))
	testutil.Equal(t, HasEnrolled(src), true)

	src.Dirs = []string{t.TempDir()} // `berth init` has run since
	testutil.NoError(t, os.WriteFile(filepath.Join(src.Dirs[0], FileName), []byte(fileHeader), 0o600))
	testutil.Equal(t, HasEnrolled(src), false)
}

func TestHasEnrolled_LeavesAPipeToTheAgent(t *testing.T) {
	r, w, err := os.Pipe()
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = r.Close() })
	_, err = w.WriteString("server: true")
	testutil.NoError(t, err)
	testutil.NoError(t, w.Close())
	var src options.Sources
	src.Files = []string{fmt.Sprint("/dev/fd/", r.Fd())}
	testutil.Equal(t, HasEnrolled(src), false)
	left, err := io.ReadAll(r)
	testutil.NoError(t, err)
	testutil.Equal(t, string(left), "server: true")
}
