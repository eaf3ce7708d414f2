package sidecar

import (
	"archive/tar"
	"errors"
	"io"
	"io/fs"
	"strings"
	"time"
)

// examples is where packaging/image/layout.sh puts them. The drop-in image has none.
const examples = "usr/share/doc/berth"

// Export writes the image's program and examples as a tar archive, with the paths that they have below a prefix.
//
// Unlike the archive of `docker cp` it has no directories, whose owners and modes tar would give to those of the host. It also
// lacks the program's capability for port 53, which every user of the host would get.
func Export(w io.Writer, image fs.FS) error {
	archive := tar.NewWriter(w)
	add := func(from, to string, mode int64) error {
		data, err := fs.ReadFile(image, from)
		if err == nil {
			err = archive.WriteHeader(&tar.Header{Name: to, Mode: mode, Size: int64(len(data)), ModTime: time.Now().Truncate(time.Minute)})
		}
		if err == nil {
			_, err = archive.Write(data)
		}
		return err
	}
	if err := add("berth", "bin/berth", 0o755); err != nil {
		return err
	}
	err := fs.WalkDir(image, examples, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		return add(name, strings.TrimPrefix(name, "usr/"), 0o644)
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return archive.Close()
}
