package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"syscall"

	"berth/internal/text/plain"
)

// errUnverified says that a restore would refuse a new backup.
var errUnverified = errors.New("the new snapshot is corrupt")

// explain adds the remedy to the failure of a backup in dir, unless the error has its own.
func explain(err error, dir string) error {
	file, ofFile := errors.AsType[*fs.PathError](err)
	switch {
	case errors.Is(err, errUnverified):
		return fmt.Errorf("%w; save the keys with `berth kv export`, and report this as a bug if the disk is sound", err)
	case !ofFile:
		return err
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("%w; free some space on that disk", err)
	case !within(file.Path, dir) && !within(dir, file.Path): // the temporary copy of the state
		return fmt.Errorf("%w; check the data directory and its disk", err)
	case errors.Is(err, syscall.EROFS):
		// With the dash, a directory that is missing does not keep the unit from starting.
		return fmt.Errorf("%w; under systemd, run `install -d -o berth %s`, add ReadWritePaths=-%s "+
			"with `systemctl edit berth`, and restart", err, plain.Operand(dir), dir)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w; make %s writable for berth", err, dir)
	}
	return fmt.Errorf("%w; check that path and its disk, or set another backup.directory", err)
}

func within(path, dir string) bool {
	return strings.HasPrefix(filepath.Clean(path)+"/", filepath.Clean(dir)+"/")
}
