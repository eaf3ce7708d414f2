// Package backupfile names and lists the files of scheduled backups.
package backupfile

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"time"
)

// DefaultDir is the directory that the package creates, and that its unit may write.
const DefaultDir = "/var/backups/berth"

const timeLayout = "20060102T150405Z"

var fileName = regexp.MustCompile(`^berth-(.+)-([^-]*)-(\d{8}T\d{6}Z)\.snap$`)

// Series are the backups of one server in one cluster.
type Series struct {
	Node    string
	Cluster string // the start of its ID; "" while a server ran 0.1.0
}

// SeriesOf takes the whole ID of the cluster.
func SeriesOf(node, cluster string) Series { return Series{node, fmt.Sprintf("%.8s", cluster)} }

// Prefix is what the names of the series' files begin with.
func (s Series) Prefix() string { return "berth-" + url.PathEscape(s.Node) + "-" + s.Cluster + "-" }

// Name is that of the backup of a time.
func (s Series) Name(t time.Time) string { return s.Prefix() + t.UTC().Format(timeLayout) + ".snap" }

// File is a backup, as far as its directory entry and its metadata tell.
type File struct {
	Series
	Path string
	Time time.Time // in its name; the clock may have been wrong
	Size int64

	meta metadata
}

// List returns the backups of all servers and clusters in dir, the last one written first. It ignores other files.
func List(dir string) ([]File, error) {
	entries, err := os.ReadDir(dir)
	var files []File
	for _, e := range entries {
		f, ok := parse(e.Name())
		if !ok {
			continue
		}
		f.Path = filepath.Join(dir, e.Name())
		if info, err := os.Stat(f.Path); err == nil && info.Mode().IsRegular() {
			f.Size, f.meta = info.Size(), readMetadata(f.Path)
			files = append(files, f)
		}
	}
	sortNewestFirst(files, time.Now())
	return files, err
}

func parse(name string) (f File, ok bool) {
	m := fileName.FindStringSubmatch(name)
	if m == nil {
		return f, false
	}
	// After an error, the result has another name.
	f.Node, _ = url.PathUnescape(m[1])
	f.Time, _ = time.Parse(timeLayout, m[3])
	f.Cluster = m[2]
	return f, f.Name(f.Time) == name
}
