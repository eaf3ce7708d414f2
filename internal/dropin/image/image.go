// Package image is the entrypoint of berth's container images: it makes them accept the commands,
// mounts and variables of Consul's and registrator's images. It is active only where the marker
// file of an image exists, never for a binary on a host. docs/reference/dropin.md describes the behaviour.
package image

import (
	"os"
	"path/filepath"
	"strings"
)

// marker holds the name of the Dockerfile's target. Unlike a variable, a file is not lost in a
// wrapper script and is not inherited by another container.
const marker = "/.berth-image"

// The paths of Consul's image, and the volume of the default target.
const (
	consulConfigDir = "/consul/config"
	consulDataDir   = "/consul/data"
	berthDataDir    = "/data"
)

// UseDropIn is the remedy for all that the default target cannot do.
const UseDropIn = "use the image berth-dropin (docker build --target dropin, see docs/reference/dropin.md)"

// Image is the container that this process runs in.
type Image struct {
	// DropIn is set in the target "dropin", which has a shell and starts as root.
	DropIn bool

	environ []string
	root    string // "" except in tests
}

// Detect returns the image that this process runs in, or nil.
func Detect(environ []string) *Image { return detect("", environ) }

func detect(root string, environ []string) *Image {
	target, err := os.ReadFile(root + marker)
	if err != nil {
		return nil
	}
	dropIn := strings.TrimSpace(string(target)) == "dropin"
	return &Image{DropIn: dropIn, environ: environ, root: root}
}

func (m *Image) lookupEnv(name string) (value string, ok bool) {
	for _, variable := range m.environ {
		if value, ok := strings.CutPrefix(variable, name+"="); ok {
			return value, true
		}
	}
	return "", false
}

func (m *Image) getenv(name string) string {
	value, _ := m.lookupEnv(name)
	return value
}

// Mounted reports whether path lies in a volume or a bind mount, and so outlives the container.
func (m *Image) Mounted(path string) bool {
	table, _ := os.ReadFile(m.root + "/proc/self/mountinfo") // without it nothing is mounted
	for line := range strings.Lines(string(table)) {
		fields := strings.Fields(line)
		if len(fields) < 5 || fields[4] == "/" {
			continue
		}
		if within(path, m.root+strings.ReplaceAll(fields[4], `\040`, " ")) {
			return true
		}
	}
	return false
}

// within reports whether path is dir or lies below it.
func within(path, dir string) bool {
	path, dir = absolute(path), absolute(dir)
	return path == dir || strings.HasPrefix(path, dir+"/")
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}
