package filewatch

import (
	"fmt"
	"os"
	"strings"
	"syscall"
)

// Stamp returns a text that changes when one of the files does, or the list of a directory among them. Take it before
// reading a file, so that no change falls between the two. The stamp of several files is their stamps joined.
func Stamp(paths ...string) string {
	var b strings.Builder
	for _, path := range paths {
		fmt.Fprintln(&b, path, state(path))
	}
	return b.String()
}

func state(path string) string {
	info, err := os.Stat(path)
	if err != nil {
		return "gone"
	}
	if isStream(info) {
		return "stream" // a pipe's time changes while it is read, and it cannot be read again
	}
	text := fmt.Sprint(info.Size(), info.ModTime().UnixNano(), info.Mode())
	if owner, ok := info.Sys().(*syscall.Stat_t); ok { // with the mode, it decides whether the file can be read
		text += fmt.Sprintf(" %d:%d", owner.Uid, owner.Gid)
	}
	return text
}

// IsStream reports whether path is a pipe, a device or a socket, whose content can be read only once.
func IsStream(path string) bool {
	info, err := os.Stat(path)
	return err == nil && isStream(info)
}

func isStream(info os.FileInfo) bool { return !info.Mode().IsRegular() && !info.IsDir() }
