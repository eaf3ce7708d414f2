package testutil

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"
)

// Offline runs body in a network namespace that has only loopback, with all programs that it starts. It is for tests
// that name addresses of others, so that nothing leaves the machine when the guard under test is broken. The test
// runs again in a new process, so whatever precedes the call is done twice. Without namespaces the test is skipped,
// or fails with CI=true.
func Offline(t *testing.T, body func(t *testing.T)) {
	t.Helper()
	if os.Getenv(OfflineVariable) == t.Name() {
		NoError(t, raiseLoopback())
		body(t)
		return
	}
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	cmd := exec.Command("/proc/self/exe", "-test.v", "-test.run="+pattern)
	if deadline, ok := t.Deadline(); ok { // its own timeout comes first, so that its stacks are shown
		cmd.Args = append(cmd.Args, fmt.Sprint("-test.timeout=", time.Until(deadline)*9/10))
	}
	var out bytes.Buffer
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), OfflineVariable+"="+t.Name()), &out, &out
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if os.Geteuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	if err := cmd.Start(); err != nil {
		noNamespace(t, err)
	}
	err := cmd.Wait()
	// The indentation keeps the lines of the other process from being taken for results of this one.
	said := strings.ReplaceAll("\n"+out.String(), "\n", "\n| ")
	switch {
	case strings.Contains(said, errNoLoopback):
		noNamespace(t, fmt.Errorf("%s%s", errNoLoopback, said))
	case err != nil:
		t.Fatalf("in its namespace: %v%s", err, said)
	case strings.Contains(said, "--- SKIP: "+t.Name()+" "):
		t.Skip(said)
	case !strings.Contains(said, "--- PASS: "+t.Name()+" "):
		t.Fatalf("the test has not run in its namespace:%s", said)
	}
}

func noNamespace(t *testing.T, err error) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatalf("a network namespace is required, run as root: %v", err)
	}
	t.Skipf("no network namespace can be made here, run as root: %v", err)
}

// errNoLoopback is what a user gets who may make a namespace but has no capabilities in it, as on Ubuntu 24.04.
const errNoLoopback = "loopback cannot be brought up"

// raiseLoopback refuses a namespace that is connected to anything, as when OfflineVariable is set by hand.
func raiseLoopback() error {
	links, err := net.Interfaces()
	if err != nil {
		return err
	}
	for _, link := range links {
		if link.Flags&net.FlagUp != 0 {
			return fmt.Errorf("%s is up, so this is no new namespace: unset %s", link.Name, OfflineVariable)
		}
	}
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(fd)
	// This is struct ifreq of netdevice(7). Other modules import this package, so it uses only the standard library.
	request := struct {
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}{name: [syscall.IFNAMSIZ]byte{'l', 'o'}, flags: syscall.IFF_UP}
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(fd), syscall.SIOCSIFFLAGS,
		uintptr(unsafe.Pointer(&request)))
	if errno != 0 {
		return fmt.Errorf("%s: %w", errNoLoopback, errno)
	}
	return nil
}
