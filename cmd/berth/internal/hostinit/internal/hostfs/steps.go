package hostfs

import (
	"io/fs"
	"os"
	"path/filepath"
)

// Before precedes each change of a file, and an error from it takes the change's place. Tests replace it, to fail or
// end a run at each step in turn, so the other packages of hostinit change files only through this one.
var Before = func(verb, path string) error { return nil }

func step(verb, path string, change func() error) error {
	if err := Before(verb, path); err != nil {
		return err
	}
	return change()
}

// Remove is os.Remove.
func Remove(path string) error { return step("remove", path, func() error { return os.Remove(path) }) }

// RemoveAll is os.RemoveAll.
func RemoveAll(path string) error {
	return step("remove", path, func() error { return os.RemoveAll(path) })
}

// Symlink is os.Symlink.
func Symlink(target, link string) error {
	return step("link", link, func() error { return os.Symlink(target, link) })
}

// Root is a directory in which another user can write, so that no path may lead out of it.
type Root struct{ *os.Root }

// OpenRoot is os.OpenRoot.
func OpenRoot(dir string) (Root, error) {
	root, err := os.OpenRoot(dir)
	return Root{root}, err
}

func (r Root) step(verb, name string, change func() error) error {
	return step(verb, filepath.Join(r.Name(), name), change)
}

func (r Root) MkdirAll(name string, mode fs.FileMode) error {
	if info, err := r.Stat(name); err == nil && info.IsDir() {
		return nil
	}
	return r.step("mkdir", name, func() error { return r.Root.MkdirAll(name, mode) })
}

func (r Root) Rename(from, to string) error {
	return r.step("rename to", to, func() error { return r.Root.Rename(from, to) })
}

func (r Root) Remove(name string) error {
	return r.step("remove", name, func() error { return r.Root.Remove(name) })
}

func (r Root) RemoveAll(name string) error {
	return r.step("remove", name, func() error { return r.Root.RemoveAll(name) })
}
