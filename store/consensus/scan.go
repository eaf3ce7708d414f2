package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"runtime/debug"
	"syscall"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// scan is the result of reading a whole file of the log. This is several times as fast as reading each entry, and also checks
// entries of older versions: the library ends each write with a checksum, but compares only the last one.
type scan struct {
	file  []byte
	next  uint64   // the entry that comes next
	lists []uint64 // entries that hold a list of servers
	bad   uint64   // the first entry of a write that is not as it was written; 0: there is none
}

const scanFrom = 32 // after the file's header

// scanFile reads the file of s, in which the entries from first to last are in use. With beyond it also looks for writes after
// the last one: if there are any, damage has cut the log.
func scanFile(dir string, s types.SegmentInfo, first, last uint64, beyond bool) (found scan, err error) {
	f, err := os.Open(filepath.Join(dir, segment.FileName(s)))
	if err != nil {
		return found, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size() == 0 { // a full disk leaves the next file empty
		return found, err
	}
	found.file, err = syscall.Mmap(int(f.Fd()), 0, int(info.Size()), syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		return found, fmt.Errorf("read %s: %w", f.Name(), err)
	}
	defer func() { err = errors.Join(err, syscall.Munmap(found.file)) }()
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true)) // at a place of the disk that cannot be read
	defer caught(&err)
	found.next = s.BaseIndex
	at := 0
	for found.next <= last || at < int(s.IndexStart) {
		begin := found.next
		end, whole := found.write(at)
		if !whole && (end == 0 || found.next > first) {
			found.bad = max(begin, first)
			return found, nil
		}
		at = end
	}
	if beyond && found.goesOn(at) {
		found.bad = last + 1
	}
	return found, nil
}

// write reads one write at a place in the file and returns the place after it, or 0 if there is none.
func (s *scan) write(from int) (end int, whole bool) {
	for at := max(from, scanFrom); at+8 <= len(s.file); {
		kind, n := s.file[at], binary.LittleEndian.Uint32(s.file[at+4:])
		data := s.file[at+8:]
		switch {
		case kind == segment.FrameCommit:
			return at + 8, crc32.Checksum(s.file[from:at], castagnoli) == n
		case kind != segment.FrameEntry && kind != segment.FrameIndex, int64(n) > int64(len(data)):
			return 0, false
		case kind == segment.FrameEntry:
			if typeOf(data[:n]) == raft.LogConfiguration {
				s.lists = append(s.lists, s.next)
			}
			s.next++
		}
		at += 8 + (int(n)+7)&^7
	}
	return 0, false
}

// goesOn tells whether a complete write begins at a place or after it.
func (s *scan) goesOn(at int) bool {
	for ; at+8 <= len(s.file); at += 8 {
		after := scan{file: s.file}
		if _, whole := after.write(at); whole && after.next > 0 {
			return true
		}
	}
	return false
}

// typeOf is the third number of an entry, after index and term.
func typeOf(entry []byte) raft.LogType {
	var v uint64
	for range 3 {
		var n int
		v, n = binary.Uvarint(entry)
		entry = entry[max(n, 0):]
	}
	return raft.LogType(v)
}
