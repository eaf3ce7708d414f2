//go:build !portable

package socket

import (
	"errors"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"berth/internal/host/sockets"
	"berth/internal/testkit/testutil"
)

func TestGated_UnmutingReportsWhatArrivedMeanwhile(t *testing.T) {
	fd, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	testutil.NoError(t, err)
	g, err := newGated(fd)
	testutil.NoError(t, err)
	defer g.close()

	// An edge-triggered poller like Go's, which the test can ask.
	poller, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	testutil.NoError(t, err)
	defer sockets.CloseNow(poller)
	edge := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLET}
	testutil.NoError(t, g.raw.Control(func(gate uintptr) {
		testutil.NoError(t, unix.EpollCtl(poller, unix.EPOLL_CTL_ADD, int(gate), &edge))
	}))
	woken := func() bool { return len(readyEvents(uintptr(poller), make([]unix.EpollEvent, 1))) == 1 }

	for range 100 { // Go's own poller sometimes clears the gate, which would hide the fault
		g.mute(true)
		_, err = unix.Write(fd, []byte("12345678"))
		testutil.NoError(t, err)
		testutil.Equal(t, woken(), false)
		g.mute(false)
		testutil.Equal(t, woken(), true)
		_, err = unix.Read(fd, make([]byte, 8))
		testutil.NoError(t, err)
	}
}

func TestLines_ThatNeverRunReleaseTheirDescriptor(t *testing.T) {
	lines, err := NewLines()
	testutil.NoError(t, err)
	epoll := lines.epoll
	testutil.Eventually(t, 5*time.Second, 10*time.Millisecond, func() error {
		runtime.GC()
		if epoll.Control(func(uintptr) {}) == nil {
			return errors.New("the descriptor is still open")
		}
		return nil
	})
}
