//go:build hosts

package lab

import (
	"path/filepath"
)

// ShareImage puts berth's image into the shared directory, as berth-image.tar. It has a name of its own, so that the
// image berth of this machine stays as it is.
func (l *Lab) ShareImage() (name string) {
	l.T.Helper()
	name = l.name + "-image"
	defer func() { _, _ = Run(nil, "docker", "rmi", name) }()
	Must(l.T, "scripts/packaging/image.sh", name)
	Must(l.T, "docker", "save", "-o", filepath.Join(l.Shared, "berth-image.tar"), name)
	return name
}
