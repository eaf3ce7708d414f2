package snapshot

import (
	"bufio"
	"fmt"
	"io"

	"berth/internal/dropin/consulsnap"
	"berth/store/archive"
	"berth/store/fsm"
)

// Verify refuses the archives that Stage would refuse on any server. It writes no file, and builds no state of berth's format.
func Verify(r io.Reader) error {
	_, err := check(r, freeMemory(), func(int64) error { return nil }, func(rows io.Reader) (index, newest uint64, err error) {
		index, err = fsm.VerifiedIndex(rows)
		return index, index, err
	})
	return err
}

// rowReader reads a state in berth's format, with the results of fsm.Check.
type rowReader func(io.Reader) (index, newest uint64, err error)

// check decides whether an archive can be restored. fits may refuse the size of its state before that is read.
func check(r io.Reader, memory uint64, fits func(size int64) error, read rowReader) (u unpacked, err error) {
	var index uint64
	meta, err := archive.Read(r, func(r io.Reader, size int64) (err error) {
		if err := fits(size); err != nil {
			return err
		}
		in := bufio.NewReader(r)
		if consulsnap.Detect(in) {
			// The guard sees only the rows; their tables are built afterwards.
			u.consul, err = consulsnap.Read(newMemoryGuard(in, memory/2))
			return err
		}
		u.Size = size
		index, u.Index, err = read(in)
		return err
	})
	switch u.Meta = meta; {
	case err != nil:
	case u.consul != nil:
		u.Index, err = meta.Index, checkConsul(u.consul, meta.Index)
	case meta.Index != index:
		err = fmt.Errorf("meta.json has the index %d, the state itself %d", meta.Index, index)
	}
	return u, err
}
