//go:build !portable

package journal

import (
	"os"

	"golang.org/x/sys/unix"
)

// datasync puts the data of a file on disk, and only the metadata that reading it needs.
func datasync(f *os.File) error {
	for {
		err := unix.Fdatasync(int(f.Fd()))
		if err != unix.EINTR {
			return err
		}
	}
}
