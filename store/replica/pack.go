package replica

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"io"
	"sync"
)

const (
	packFrom = 4 << 10 // shorter frames stay as they are
	packSize = 1 << 20 // of the frames in one packed frame, before compression
)

// compressors are reused: a new one takes more than a megabyte.
var compressors = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, flate.BestSpeed) // the level is valid
	return w
}}

// pack makes one packed frame of frames that are long enough.
func pack(frames []byte) ([]byte, error) {
	if len(frames) < packFrom {
		return frames, nil
	}
	out := bytes.NewBuffer([]byte{0, 0, 0, 0, framePacked})
	w := compressors.Get().(*flate.Writer)
	defer compressors.Put(w)
	w.Reset(out)
	if _, err := w.Write(frames); err != nil {
		return nil, err
	}
	err := w.Close()
	b := out.Bytes()
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	return b, err
}

// unpack returns what pack was given.
func unpack(frames []byte) ([]byte, error) {
	if frames[4] != framePacked {
		return frames, nil
	}
	return io.ReadAll(flate.NewReader(bytes.NewReader(frames[5:])))
}

// packer packs the frames that are written to it, until flush.
type packer struct {
	packed  [][]byte
	pending []byte
}

func (p *packer) Write(frame []byte) (int, error) {
	p.pending = append(p.pending, frame...)
	if len(p.pending) < packSize {
		return len(frame), nil
	}
	return len(frame), p.flush()
}

func (p *packer) flush() error {
	if len(p.pending) == 0 {
		return nil
	}
	b, err := pack(p.pending)
	p.packed, p.pending = append(p.packed, b), nil
	return err
}
