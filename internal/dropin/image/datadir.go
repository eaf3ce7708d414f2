package image

import (
	"errors"
	"io/fs"
	"path/filepath"

	"berth/internal/datadir"

	"golang.org/x/sys/unix"
)

// standardDataDir returns the image's data directory, and whether it is Consul's.
func (m *Image) standardDataDir() (dir string, isConsuls bool) {
	if dir := m.getenv("CONSUL_DATA_DIR"); dir != "" {
		return dir, true
	}
	if dir := m.root + consulDataDir; m.DropIn || m.Mounted(dir) {
		return dir, true
	}
	return m.root + berthDataDir, false
}

// chooseDataDir returns the data directory of an agent whose files name configured, if anything.
// Consul's entrypoint overrides the files with a flag, so that their value is often one that was
// never used. berth does the same, except where it would leave data or a volume behind.
func (m *Image) chooseDataDir(c Command, configured string) string {
	standard, isConsuls := m.standardDataDir()
	switch {
	case configured == "":
		return standard
	case c.Direct, hasData(configured):
		return configured
	case hasData(standard) && isConsuls:
		return standard
	case m.Mounted(configured) && (!isConsuls || writable(configured)):
		return configured
	case isConsuls, !writable(configured):
		return standard
	}
	return configured
}

// hasData reports whether an agent, berth's or Consul's, has run in dir.
func hasData(dir string) bool { return datadir.Started(datadir.Current(dir)) }

// writable reports whether this process can write in dir, or create it.
func writable(dir string) bool {
	dir = absolute(dir)
	for {
		err := unix.Access(dir, unix.W_OK|unix.X_OK)
		if !errors.Is(err, fs.ErrNotExist) || dir == "/" {
			return err == nil
		}
		dir = filepath.Dir(dir)
	}
}
