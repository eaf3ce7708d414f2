package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// pairHead is the header of a copy: checksum, length, number of the write.
const pairHead = 16

var errBothCopies = errors.New("both copies are damaged")

// places is a file of fixed size.
type places interface {
	io.ReaderAt
	io.WriterAt
	Name() string
	Sync() error
}

// pair has two copies of one value, at fixed places of a file. If one copy is damaged, or a crash cut its write short, the
// other one is valid. Writing needs no new space on the disk.
type pair struct {
	f    places
	at   int64 // where the first copy begins
	room int   // bytes for each copy
	seq  uint64
	next int // the copy that is written first: never the only one that is surely on the disk
	buf  []byte
}

// load reads the newest undamaged copy. alike is false when the other copy is damaged or older.
func (p *pair) load() (value []byte, alike bool, err error) {
	for i := range 2 {
		b := make([]byte, p.room)
		if _, err := p.f.ReadAt(b, p.at+int64(i*p.room)); err != nil {
			continue // the other copy has to do
		}
		n := int(binary.LittleEndian.Uint32(b[4:]))
		if n < 0 || n > p.room-pairHead || binary.LittleEndian.Uint32(b) != crc32.Checksum(b[4:pairHead+n], castagnoli) {
			continue
		}
		seq := binary.LittleEndian.Uint64(b[8:])
		alike = value != nil && seq == p.seq
		if value == nil || seq > p.seq {
			value, p.seq, p.next = b[pairHead:pairHead+n], seq, 1-i
		}
	}
	if value == nil {
		return nil, false, errBothCopies
	}
	return value, alike, nil
}

// store replaces the value. With sync the value is on the disk when store returns. Without sync it survives a crash of the
// process, but not of the machine.
func (p *pair) store(value []byte, sync bool) error {
	if len(value) > p.room-pairHead {
		return fmt.Errorf("%s has room for %d bytes, %d were to be written", p.f.Name(), p.room-pairHead, len(value))
	}
	p.seq++
	b := append(p.buf[:0], make([]byte, pairHead)...)
	b = append(b, value...)
	binary.LittleEndian.PutUint32(b[4:], uint32(len(value)))
	binary.LittleEndian.PutUint64(b[8:], p.seq)
	binary.LittleEndian.PutUint32(b, crc32.Checksum(b[4:], castagnoli))
	p.buf = b
	first, second := p.next, 1-p.next
	if _, err := p.f.WriteAt(b, p.at+int64(first*p.room)); err != nil {
		return err
	}
	if sync {
		if err := p.f.Sync(); err != nil {
			return err
		}
	}
	p.next = second
	_, err := p.f.WriteAt(b, p.at+int64(second*p.room))
	return err
}
