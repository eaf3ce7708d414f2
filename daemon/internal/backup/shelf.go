package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"time"

	"berth/internal/datadir/backupfile"
	"berth/internal/datadir/disk"
)

// shelf has the backups of one server. Other files in its directory are left alone.
type shelf struct {
	dir    string
	series backupfile.Series // of the present cluster
	own    []backupfile.File // of that series, the newest first
	spare  []backupfile.File // of all series but for the newest of each, the newest first
	used   int64             // bytes of all series

	sequence int64 // for the next backup
}

func openShelf(dir string, series backupfile.Series, now time.Time) (*shelf, error) {
	if err := checkLasts(dir); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	files, err := backupfile.List(dir)
	s, seen := &shelf{dir: dir, series: series, sequence: backupfile.NextSequence(files, now)}, map[string]bool{}
	for _, f := range files {
		if f.Series != series && (f.Node != series.Node || f.Cluster == "") { // without an ID, it may be of any cluster
			continue
		}
		s.used += f.Size
		if f.Series == series {
			s.own = append(s.own, f)
		}
		if seen[f.Cluster] {
			s.spare = append(s.spare, f)
		}
		seen[f.Cluster] = true
	}
	return s, err
}

// has reports whether the name for a backup of that time is taken.
func (s *shelf) has(t time.Time) bool {
	return slices.ContainsFunc(s.own, func(f backupfile.File) bool { return f.Time.Equal(t) })
}

// create opens the file for a new backup. It has one name, so that crashes do not leave many.
func (s *shelf) create() (*os.File, error) {
	partial := filepath.Join(s.dir, "."+s.series.Prefix()+"partial")
	_ = os.Remove(partial)
	return os.OpenFile(partial, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
}

// add makes the file from create the newest backup. After that the shelf is good only for prune.
func (s *shelf) add(f *os.File, now time.Time) error {
	path := filepath.Join(s.dir, s.series.Name(now))
	if err := disk.Commit(f, path, nil); err != nil {
		return err
	}
	s.own = slices.Insert(s.own, 0, backupfile.File{Series: s.series, Path: path, Time: now})
	return nil
}

func (s *shelf) remove(f backupfile.File) error {
	if err := os.Remove(f.Path); err != nil {
		return fmt.Errorf("remove an old backup: %w", err)
	}
	is := func(other backupfile.File) bool { return other.Path == f.Path }
	s.own, s.spare = slices.DeleteFunc(s.own, is), slices.DeleteFunc(s.spare, is)
	return nil
}

// exemptDaily hides the daily backups from prune: the first of each date, apart from the newest keep backups. One expires
// only if both its place and its date say so. A wrong clock would otherwise make all look old, or fill their places.
func (s *shelf) exemptDaily(keep, days int) {
	const day = 24 * time.Hour
	keep = min(keep, len(s.own))
	older, place := slices.Clone(s.own[keep:]), 0
	s.own = s.own[:keep]
	for i, f := range older {
		sameDate := func(other backupfile.File) bool { return other.Time.Truncate(day).Equal(f.Time.Truncate(day)) }
		near := func(other backupfile.File) bool { return int(other.Time.Sub(f.Time).Abs()/day) < days }
		if !slices.ContainsFunc(older[i+1:], sameDate) {
			if place++; place <= days || slices.ContainsFunc(s.own[:keep], near) {
				continue
			}
		}
		s.own = append(s.own, f)
	}
}

// prune leaves keep backups of the present cluster.
func (s *shelf) prune(keep int, interval time.Duration) error {
	for len(s.own) > keep {
		if err := s.remove(s.leastNeeded(keep, interval)); err != nil {
			return err
		}
	}
	return nil
}

// leastNeeded is the oldest backup, unless those within an interval of a regular one have over a quarter of the places. Then
// it is the oldest of these, so that neither a burst of changes nor a clock that keeps jumping pushes out the past. There must
// be two backups.
func (s *shelf) leastNeeded(places int, interval time.Duration) backupfile.File {
	var early []backupfile.File
	var regular []time.Time // sorted; after a wrong clock, the files are in another order
	for _, f := range slices.Backward(s.own[1:]) {
		i := sort.Search(len(regular), func(i int) bool { return f.Time.Sub(regular[i]) < interval })
		if i < len(regular) && regular[i].Sub(f.Time) < interval {
			early = append(early, f)
		} else {
			regular = slices.Insert(regular, i, f.Time)
		}
	}
	if len(early) > places/4 {
		return early[0]
	}
	return s.own[len(s.own)-1]
}
