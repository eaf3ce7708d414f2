package hostfile

import "os"

// Swap is Put for a plain file that another program may be writing. It replaces only what was found, and reports whether
// it has. A comparison beforehand would miss a write during the flush, so it exchanges the files and compares afterwards.
func (e Entry) Swap(path string, found Entry) (swapped bool, err error) {
	unchanged := func(name string) bool {
		now, err := Read(name)
		return err == nil && now.Same(found)
	}
	aside := tempName(path)
	defer func() { _ = os.Remove(aside) }() // it may be gone
	err = e.replace(aside, path)
	switch {
	case !unchanged(path):
		return false, nil
	case err != nil:
	case exchange(aside, path) == nil:
		if unchanged(aside) {
			return true, nil
		}
		return false, os.Rename(aside, path)
	case os.Rename(aside, path) == nil: // path is absent, or its file system cannot exchange
		return true, nil
	}
	return true, e.Put(path) // a mount point, or an error that Put explains
}
