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
	if !info.Mode().IsRegular() && !info.IsDir() {
		return "stream" // a pipe's time changes while it is read, and it cannot be read again
	}
	text := fmt.Sprint(info.Size(), info.ModTime().UnixNano(), info.Mode())
	if owner, ok := info.Sys().(*syscall.Stat_t); ok { // with the mode, it decides whether the file can be read
		text += fmt.Sprintf(" %d:%d", owner.Uid, owner.Gid)
	}
	return text
}
