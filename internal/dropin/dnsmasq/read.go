package dnsmasq

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"syscall"
)

// MaxResolvConf is the size of the largest resolv.conf that is read.
const MaxResolvConf = 64 << 10

// ReadFile reads a regular file of at most limit bytes. A pipe or a device may never end, and would
// be empty at a reload.
func ReadFile(name string, limit int64) ([]byte, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	if err := CheckFile(name, info, limit); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may be a pipe by now
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data := bytes.NewBuffer(make([]byte, 0, info.Size()+bytes.MinRead))
	n, err := data.ReadFrom(io.LimitReader(f, limit+1))
	if n > limit {
		return nil, tooLarge(name, limit)
	}
	return data.Bytes(), err
}

// CheckFile says why ReadFile would refuse a file, without reading it.
func CheckFile(name string, info os.FileInfo, limit int64) error {
	switch {
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file", name)
	case info.Size() > limit:
		return tooLarge(name, limit)
	}
	return nil
}

func tooLarge(name string, limit int64) error {
	if limit < 1<<20 {
		return fmt.Errorf("%s is larger than the limit of %d KiB", name, limit>>10)
	}
	return fmt.Errorf("%s is larger than the limit of %d MiB", name, limit>>20)
}
