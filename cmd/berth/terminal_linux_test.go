package main

import (
	"os"
	"strconv"
	"testing"

	"berth/internal/testkit/testutil"

	"golang.org/x/sys/unix"
)

// terminal returns both ends of a terminal with 80 columns: what is written to screen can be read from keyboard.
func terminal(t *testing.T) (screen, keyboard *os.File) {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Skip("this machine has no terminals: ", err)
	}
	fd := int(keyboard.Fd())
	testutil.NoError(t, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	testutil.NoError(t, err)
	screen, err = os.OpenFile("/dev/pts/"+strconv.Itoa(n), os.O_RDWR|unix.O_NOCTTY, 0)
	testutil.NoError(t, err)
	testutil.NoError(t, unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 80}))
	t.Cleanup(func() { _, _ = keyboard.Close(), screen.Close() })
	return screen, keyboard
}
