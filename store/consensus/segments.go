package consensus

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// segments opens the files of raft's log. Releases up to 0.6.0 sealed a segment whose end a new leader had removed without
// writing its index (hashicorp/raft-wal#31), and the library cannot open such a log. So this type reads the whole segment, as
// the library does for an unsealed one.
type segments struct {
	types.SegmentFiler
	full bool // the newest segment takes no more entries, see rotate
	last uint64
}

// newSegments returns the segments in a directory.
func newSegments(dir string) *segments {
	return &segments{SegmentFiler: segment.NewFiler(dir, readableFS{fs.New()})}
}

// RecoverTail opens the newest segment for writing.
func (s *segments) RecoverTail(info types.SegmentInfo) (types.SegmentWriter, error) {
	w, err := s.SegmentFiler.RecoverTail(info)
	if err != nil {
		return nil, err
	}
	s.last = w.LastIndex()
	s.full, _, err = w.Sealed()
	return w, err
}

// Open opens a sealed segment for reading.
func (s *segments) Open(info types.SegmentInfo) (types.SegmentReader, error) {
	if info.IndexStart != 0 {
		return s.SegmentFiler.Open(info)
	}
	w, err := s.SegmentFiler.RecoverTail(info)
	if err != nil {
		return nil, fmt.Errorf("read segment from index %d through: %w", info.BaseIndex, err)
	}
	if last := w.LastIndex(); last < info.MaxIndex {
		w.Close()
		return nil, fmt.Errorf("%w: segment from index %d ends at %d, not at %d", types.ErrCorrupt, info.BaseIndex, last, info.MaxIndex)
	}
	return cutSegment{w, info.MaxIndex}, nil
}

// cutSegment is a segment whose entries after max were removed.
type cutSegment struct {
	types.SegmentReader
	max uint64
}

// GetLog returns the raw entry, or types.ErrNotFound if it is not in this segment.
func (c cutSegment) GetLog(index uint64) (*types.PooledBuffer, error) {
	if index > c.max {
		return nil, types.ErrNotFound
	}
	return c.SegmentReader.GetLog(index)
}

// rotate begins a new file of the log if the newest one is full. The library does so after the write that fills a file, but not
// when it opens the log. If a crash or a full disk came in between, the library would refuse all writes from then on.
func (d *storage) rotate(files *segments) error {
	f, _ := d.rec.now()
	before, tail := f.Log.Segments[:len(f.Log.Segments)-1], f.Log.Segments[len(f.Log.Segments)-1]
	if files.last == 0 { // the write that would have filled the file was the first one, and was cut short
		return files.Delete(tail.BaseIndex, tail.ID)
	}
	next := types.SegmentInfo{
		ID: f.Log.NextSegmentID, BaseIndex: files.last + 1, MinIndex: files.last + 1, Codec: tail.Codec, SizeLimit: tail.SizeLimit, CreateTime: time.Now(),
	}
	tail.SealTime, tail.MaxIndex = time.Now(), files.last // without IndexStart: see Open
	return d.rec.CommitState(types.PersistentState{NextSegmentID: next.ID + 1, Segments: append(slices.Clone(before), tail, next)})
}
