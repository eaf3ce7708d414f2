//go:build !portable

package bridgeprobe

import (
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

const threadNetns = "/proc/thread-self/ns/net"

// InNetns runs f on a thread in the network namespace at path.
func InNetns(path string, f func()) error {
	ns, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = ns.Close() }()
	return onSpareThread(func() error {
		err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			f()
		}
		return err
	})
}

// onSpareThread runs f on a thread that ends afterwards, so that f may change its namespace.
func onSpareThread(f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() == os.Getpid() { // /proc/self and /proc/net show the main thread's namespace
			defer runtime.UnlockOSThread()
			done <- onSpareThread(f)
			return
		}
		done <- f()
	}()
	return <-done
}

// newNetns makes a network namespace, which lasts while the file is open.
func newNetns() (ns *os.File, err error) {
	err = onSpareThread(func() (err error) {
		if err = unix.Unshare(unix.CLONE_NEWNET); err == nil {
			ns, err = os.Open(threadNetns)
		}
		return err
	})
	return ns, err
}
