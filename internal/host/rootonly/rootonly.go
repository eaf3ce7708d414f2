// Package rootonly checks that no other user than root can change or replace a file.
package rootonly

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Check examines the file at an absolute path, and each directory on the way to it, also through symbolic links. Its error
// names the first one that another user can write.
func Check(path string) error { return checkBelow("/", path) }

// checkBelow trusts dir, whose path has no links.
func checkBelow(dir, path string) error {
	if _, err := os.Stat(dir + "/" + path); err != nil { // this also finds a loop of links
		return fmt.Errorf("%s: %w", path, errors.Unwrap(err))
	}
	for rest := strings.Split(path, "/"); len(rest) > 0; {
		name := filepath.Join(dir, rest[0])
		rest = rest[1:]
		if target, err := os.Readlink(name); err == nil {
			if filepath.IsAbs(target) {
				dir = "/"
			}
			rest = append(strings.Split(target, "/"), rest...)
			continue
		}
		var st syscall.Stat_t
		if err := syscall.Lstat(name, &st); err != nil {
			return &fs.PathError{Op: "lstat", Path: name, Err: err}
		}
		if st.Uid != 0 || st.Mode&syscall.S_IWOTH != 0 || st.Mode&syscall.S_IWGRP != 0 && !trustsGroup(name, st.Gid) {
			return fmt.Errorf("other users than root can write %s", name)
		}
		dir = name
	}
	return nil
}

// trustsGroup accepts root's group, and staff in /usr/local, which Debian may give to it. Its members can already put any
// program first on root's PATH.
func trustsGroup(name string, gid uint32) bool {
	if _, err := unix.Getxattr(name, "system.posix_acl_access", nil); err == nil {
		return false // the group's bits then stand for everyone whom the ACL names
	}
	if gid == 0 {
		return true
	}
	staff, err := user.LookupGroup("staff")
	return err == nil && staff.Gid == fmt.Sprint(gid) && strings.HasPrefix(name+"/", "/usr/local/")
}
