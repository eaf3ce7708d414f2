package localsocket

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"berth/internal/join/enroll"
	"berth/internal/testkit/testutil"
)

// A mistaken mode of the data directory does not open the admin socket to other users.
func TestAdmin_OtherUsersAreTurnedAway(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can become another user")
	}
	dir, err := os.MkdirTemp("", "admin") // t.TempDir is closed to other users
	testutil.NoError(t, err)
	defer func() { _ = os.RemoveAll(dir) }()
	file := filepath.Join(dir, enroll.AdminSocket)
	l, err := net.Listen("unix", file)
	testutil.NoError(t, err)
	defer func() { _ = l.Close() }()
	testutil.NoError(t, os.Chmod(dir, 0o755))
	testutil.NoError(t, os.Chmod(file, 0o666))
	go func() {
		for {
			c, err := ownersOnly{l}.Accept()
			if err != nil {
				return
			}
			_, _ = io.WriteString(c, "welcome")
			_ = c.Close()
		}
	}()
	for uid, want := range map[uintptr]string{0: "welcome", 65534: ""} {
		got := make(chan string)
		go func() {
			runtime.LockOSThread() // only this thread becomes the user, and ends with its goroutine
			if _, _, e := syscall.RawSyscall(syscall.SYS_SETRESUID, uid, uid, uid); e != 0 {
				got <- e.Error()
				return
			}
			c, err := net.Dial("unix", file)
			if err != nil {
				got <- err.Error()
				return
			}
			answer, _ := io.ReadAll(c)
			got <- string(answer)
		}()
		testutil.Equal(t, <-got, want)
	}
}
