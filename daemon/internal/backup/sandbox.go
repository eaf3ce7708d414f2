package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"berth/internal/datadir/backupfile"
)

// checkLasts refuses a directory that the unit's sandbox does not keep.
func checkLasts(dir string) error {
	mounts, _ := os.ReadFile("/proc/self/mountinfo") // without it nothing is known
	if isPrivateTmp(string(mounts), dir) {
		return fmt.Errorf("systemd deletes the unit's %s at each restart: use %s", dir, backupfile.DefaultDir)
	}
	return nil
}

// isPrivateTmp reports whether dir is in a directory that PrivateTmp= has mounted.
func isPrivateTmp(mountinfo, dir string) bool {
	for line := range strings.Lines(mountinfo) {
		const root, mountPoint = 3, 4 // see proc_pid_mountinfo(5)
		f := strings.Fields(line)
		if len(f) > mountPoint && strings.Contains(f[root], "/systemd-private-") &&
			strings.HasPrefix(filepath.Clean(dir)+"/", f[mountPoint]+"/") {
			return true
		}
	}
	return false
}
