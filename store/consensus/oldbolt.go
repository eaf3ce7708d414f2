package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"slices"
)

// boltFile reads the bbolt database oldMeta. The library follows the file's offsets unchecked, so after damage it returns
// other memory of the process as a value. No bucket here has enough keys to be split: each is one leaf page.
type boltFile struct {
	data     []byte
	pageSize uint64
	root     uint64 // the page that lists the buckets
}

// Sizes in bytes. Numbers are in the machine's byte order.
const (
	boltPageHeader   = 16 // ID (8), kind (2), number of elements (2), further pages (4)
	boltElement      = 16 // flags, distance to the key, length of the key, length of the value (4 each)
	boltBucketHeader = 16 // its page, or 0 if that follows inline (8), sequence (8)
)

const boltLeaf = 2 // a kind of page

// boltMeta is the body of pages 0 and 1, which transactions write in turn.
type boltMeta struct {
	Magic, Version, PageSize, Flags                   uint32
	Root, Sequence, Freelist, Pages, Transaction, Sum uint64
}

var errBoltBounds = errors.New("an offset or a length in it is wrong")

// openBolt finds the last transaction whose meta page is whole.
func openBolt(data []byte) (boltFile, error) {
	file := boltFile{data: data, pageSize: uint64(os.Getpagesize())}
	var newest uint64
	for id := range uint64(2) {
		if meta, ok := readBoltMeta(file.page(id)); ok && meta.Transaction >= newest {
			file.pageSize, file.root, newest = uint64(meta.PageSize), meta.Root, meta.Transaction
		}
	}
	if file.root == 0 {
		return file, errors.New("neither of its two headers is whole")
	}
	return file, nil
}

func readBoltMeta(page []byte) (meta boltMeta, ok bool) {
	body := page[min(boltPageHeader, len(page)):]
	size, err := binary.Decode(body, binary.NativeEndian, &meta)
	if err != nil {
		return meta, false
	}
	sum := fnv.New64a()
	sum.Write(body[:size-sum.Size()])
	return meta, meta.Sum == sum.Sum64() && meta.PageSize > 0
}

// page returns the file from a page on, since a long value continues in the next ones. It is empty beyond the end.
func (b boltFile) page(id uint64) []byte {
	if id > uint64(len(b.data))/b.pageSize {
		return nil
	}
	return b.data[id*b.pageSize:]
}

// bucket reads a value of the root page as a bucket that may have these keys.
func (b boltFile) bucket(value []byte, keys ...string) (map[string][]byte, error) {
	if len(value) < boltBucketHeader {
		return nil, errors.New("a bucket is missing")
	}
	if id := binary.NativeEndian.Uint64(value); id != 0 {
		values, _, err := readBoltLeaf(b.page(id), keys...)
		if err == nil && len(values) == 0 { // an empty bucket is inline
			return nil, errBoltBounds
		}
		return values, err
	}
	values, rest, err := readBoltLeaf(value[boltBucketHeader:], keys...)
	if len(rest) > 0 {
		return nil, errBoltBounds
	}
	return values, err
}

// readBoltLeaf returns a page's values and the bytes after them. Pages have no checksum, so it takes a gap between values,
// or any key but these, for damage.
func readBoltLeaf(page []byte, keys ...string) (values map[string][]byte, rest []byte, err error) {
	if len(page) < boltPageHeader || binary.NativeEndian.Uint16(page[8:]) != boltLeaf {
		return nil, nil, errors.New("a page is missing")
	}
	count := uint64(binary.NativeEndian.Uint16(page[10:]))
	next := boltPageHeader + count*boltElement
	if next > uint64(len(page)) {
		return nil, nil, errBoltBounds
	}
	number := func(at uint64) uint64 { return uint64(binary.NativeEndian.Uint32(page[at:])) }
	values = map[string][]byte{}
	for i := range count {
		element := boltPageHeader + i*boltElement
		keyAt := element + number(element+4)
		valueAt := keyAt + number(element+8)
		end := valueAt + number(element+12)
		if keyAt != next || end > uint64(len(page)) {
			return nil, nil, errBoltBounds
		}
		key := string(page[keyAt:valueAt])
		if !slices.Contains(keys, key) {
			return nil, nil, fmt.Errorf("it has the unknown key %.20q", key)
		}
		values[key], next = page[valueAt:end], end
	}
	return values, page[next:], nil
}
