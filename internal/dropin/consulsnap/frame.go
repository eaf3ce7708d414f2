package consulsnap

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
)

// framer cuts a stream into msgpack values. Records have no length, and a decoder that reads from
// the stream itself allocates what a corrupt header claims.
type framer struct {
	r     *bufio.Reader
	value bytes.Buffer
	limit int64
}

var errTruncated = errors.New("it ends too early")

// next returns a value of at most limit bytes, which is valid until the following call.
func (f *framer) next(limit int64) ([]byte, error) {
	f.value.Reset()
	f.limit = limit
	for pending := int64(1); pending > 0; pending-- {
		children, err := f.element()
		if errors.Is(err, io.EOF) {
			return nil, errTruncated
		}
		if err != nil {
			return nil, err
		}
		pending += children
	}
	return f.value.Bytes(), nil
}

// element copies a scalar or the header of a container, and returns how many elements that holds.
func (f *framer) element() (children int64, err error) {
	tag, err := f.number(1)
	switch {
	case err != nil, tag <= 0x7f, tag >= 0xe0, tag == 0xc0, tag == 0xc2, tag == 0xc3:
		return 0, err // fixint, nil, bool
	case tag <= 0x8f: // fixmap
		return 2 * (tag & 0x0f), nil
	case tag <= 0x9f: // fixarray
		return tag & 0x0f, nil
	case tag <= 0xbf: // fixstr
		return 0, f.copy(tag & 0x1f)
	case tag == 0xc1:
		return 0, errors.New("it is not msgpack")
	case tag <= 0xc6: // bin
		return 0, f.copySized(1<<(tag-0xc4), 0)
	case tag <= 0xc9: // ext
		return 0, f.copySized(1<<(tag-0xc7), 1)
	case tag <= 0xd3: // float, uint, int
		return 0, f.copy(1 << (tag & 3))
	case tag <= 0xd8: // fixext
		return 0, f.copy(1 + 1<<(tag-0xd4))
	case tag <= 0xdb: // str
		return 0, f.copySized(1<<(tag-0xd9), 0)
	case tag <= 0xdd: // array
		return f.number(2 << (tag - 0xdc))
	}
	pairs, err := f.number(2 << (tag - 0xde))
	return 2 * pairs, err
}

// number copies a big-endian integer of width bytes.
func (f *framer) number(width int) (n int64, err error) {
	if err := f.copy(int64(width)); err != nil {
		return 0, err
	}
	for _, b := range f.value.Bytes()[f.value.Len()-width:] {
		n = n<<8 | int64(b)
	}
	return n, nil
}

// copySized copies a length of width bytes, and then that many bytes plus extra.
func (f *framer) copySized(width int, extra int64) error {
	n, err := f.number(width)
	if err != nil {
		return err
	}
	return f.copy(n + extra)
}

func (f *framer) copy(n int64) error {
	if int64(f.value.Len())+n > f.limit {
		return fmt.Errorf("it claims to have more than %d bytes", f.limit)
	}
	for n > 0 {
		b, err := f.r.Peek(min(int(n), f.r.Size()))
		if err != nil {
			return err
		}
		f.value.Write(b)
		_, _ = f.r.Discard(len(b)) // they are buffered
		n -= int64(len(b))
	}
	return nil
}
