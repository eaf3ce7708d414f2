package backupfile

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"io"
	"os"
	"slices"
	"time"
)

const (
	maxMetaBytes = 1 << 20
	maxSequence  = 1 << 53 // a higher one is corrupt, and could overflow
)

// metadata is the part of an archive's meta.json that orders backups.
type metadata struct {
	Sequence int64 // 0 before 0.5.0
	Index    uint64
}

// readMetadata returns the zero value for a file that it cannot read. Every format of archives begins with meta.json.
func readMetadata(path string) (m metadata) {
	f, err := os.Open(path)
	if err != nil {
		return m
	}
	defer func() { _ = f.Close() }()
	unzipped, err := gzip.NewReader(f)
	if err != nil {
		return m
	}
	archive := tar.NewReader(io.LimitReader(unzipped, maxMetaBytes))
	if _, err := archive.Next(); err != nil || json.NewDecoder(archive).Decode(&m) != nil || m.Sequence > maxSequence {
		return metadata{}
	}
	return m
}

// NextSequence returns the number for a backup that follows files. Neither times nor raft indexes can order backups: a clock
// may be wrong, and indexes go back in a recovery. The number is at least the Unix time, so that it can be compared with
// files that have none, or that come from another directory.
func NextSequence(files []File, now time.Time) int64 {
	next := now.Unix()
	for _, f := range files {
		next = max(next, f.sequence()+1)
	}
	return next
}

func (f File) sequence() int64 { return cmp.Or(f.meta.Sequence, f.Time.Unix()) }

func sortNewestFirst(files []File, now time.Time) {
	ranks := make(map[string]int64, len(files))
	for _, f := range files {
		ranks[f.Path] = f.rank(files, now)
	}
	slices.SortStableFunc(files, func(a, b File) int {
		return cmp.Or(cmp.Compare(ranks[b.Path], ranks[a.Path]), b.Time.Compare(a.Time))
	})
}

// rank is the file's sequence number. A file that has only a date, and one in the future, is placed by its raft index.
func (f File) rank(files []File, now time.Time) int64 {
	rank := f.sequence()
	if f.meta.Sequence != 0 || !f.Time.After(now) {
		return rank
	}
	for _, other := range files {
		if other.Series == f.Series && !other.Time.After(now) && other.meta.Index > f.meta.Index {
			rank = min(rank, other.sequence()-1)
		}
	}
	return rank
}
