package disk

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Linux's numbers for the file systems that have no disk. Package unix has them only there.
const tmpfsMagic, ramfsMagic = 0x01021994, 0x858458f6

// InMemory returns those of the directories that a boot empties, also if they have yet to be made. It leaves out /tmp,
// which nobody expects to last.
func InMemory(dirs ...string) []string {
	return slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool {
		return dir == "" || strings.HasPrefix(filepath.Clean(dir)+"/", "/tmp/") || !inMemory(dir)
	})
}

func inMemory(dir string) bool {
	var st syscall.Statfs_t
	err := syscall.Statfs(dir, &st)
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return inMemory(parent)
	}
	return err == nil && (uint32(st.Type) == tmpfsMagic || uint32(st.Type) == ramfsMagic)
}
