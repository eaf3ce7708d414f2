package dnsproxy

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"berth/internal/testkit/testutil"
)

// unprivileged runs f on a thread on which even root is held to a file's mode.
func unprivileged(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()      // and so ends with the goroutine
		_ = syscall.Setfsuid(65534) // no effect but for root
		f()
	}()
	<-done
}

func TestHostsFile_ThatMayNotBeRead(t *testing.T) {
	dir, err := os.MkdirTemp("/tmp", "berth") // user nobody cannot enter t.TempDir
	testutil.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	testutil.NoError(t, os.Chmod(dir, 0o755))
	files := []string{filepath.Join(dir, "hosts")}
	testutil.NoError(t, os.WriteFile(files[0], nil, 0o600))
	cfg := start(t, sample(), func(c *Config) { c.Static.HostsFiles = files }).config.Load()

	for _, step := range []struct {
		mode fs.FileMode
		want error
	}{{0o644, nil}, {0, fs.ErrPermission}, {0o644, nil}} {
		before := fingerprint(files)
		testutil.NoError(t, os.Chmod(files[0], step.mode))
		if fingerprint(files) == before {
			t.Errorf("a running agent misses the change to mode %v", step.mode)
		}
		if unprivileged(func() { err = cfg.Validate() }); !errors.Is(err, step.want) {
			t.Errorf("mode %v: got %v, want %v", step.mode, err, step.want)
		}
	}
}
