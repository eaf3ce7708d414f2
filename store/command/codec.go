package command

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

var (
	// ErrUnknown: this version cannot apply entries of that type, and must not skip them.
	ErrUnknown = errors.New("unknown command type")
	// ErrIgnorable: this version does not know the type of the entry and may skip it.
	ErrIgnorable = errors.New("unknown command type that may be ignored")
)

// handle is the msgpack dialect of the log and of snapshots: never change it.
var handle = newHandle()

func newHandle() *codec.MsgpackHandle {
	h := &codec.MsgpackHandle{WriteExt: true}
	h.MaxDepth = 64
	h.ExplicitRelease = true
	return h
}

// Encoder turns commands into log entries. It is for one goroutine; the zero value is ready.
type Encoder struct {
	enc *codec.Encoder
	buf []byte
}

// Encode returns c as a log entry.
func (e *Encoder) Encode(c Command) ([]byte, error) {
	return e.encode(c.Type(), toWire(c))
}

// Value returns the byte t and v in the log's msgpack dialect. Snapshots and the change stream use it.
func (e *Encoder) Value(t byte, v any) ([]byte, error) {
	return e.encode(Type(t), v)
}

// maxScratch is how much memory an Encoder keeps between calls.
const maxScratch = 64 << 10

func (e *Encoder) encode(t Type, v any) ([]byte, error) {
	if cap(e.buf) > maxScratch {
		e.buf = nil
	}
	b, err := e.Borrow(v)
	if err != nil {
		return nil, err
	}
	return slices.Concat([]byte{byte(t)}, b), nil
}

// Borrow is Value without the first byte and without a copy: the next call overwrites the result.
func (e *Encoder) Borrow(v any) ([]byte, error) {
	if e.enc == nil {
		e.enc = codec.NewEncoderBytes(&e.buf, handle)
	} else {
		e.enc.ResetBytes(&e.buf)
	}
	if err := e.enc.Encode(v); err != nil {
		return nil, fmt.Errorf("encode %T: %w", v, err)
	}
	return e.buf, nil
}

// encoders are reused because a new one costs as much as encoding ten commands.
var encoders = sync.Pool{New: func() any { return new(Encoder) }}

// Encode is for callers without an Encoder.
func Encode(c Command) ([]byte, error) {
	e := encoders.Get().(*Encoder)
	defer encoders.Put(e)
	return e.Encode(c)
}

// EncodeValue is `Encoder.Value` for callers without an Encoder.
func EncodeValue(t byte, v any) ([]byte, error) {
	e := encoders.Get().(*Encoder)
	defer encoders.Put(e)
	return e.Value(t, v)
}

// Decoder turns log entries into commands. It is for one goroutine; the zero value is ready.
type Decoder struct {
	dec *codec.Decoder
}

// Decode reads one log entry. The command shares no memory with b. For types that this version does not know the error
// is ErrIgnorable or ErrUnknown.
func (d *Decoder) Decode(b []byte) (Command, error) {
	if len(b) == 0 {
		return nil, errors.New("decode command: empty log entry")
	}
	t := Type(b[0])
	c := newCommand(t)
	if c == nil {
		if t&Ignorable != 0 {
			return nil, fmt.Errorf("decode command of type %d: %w", t, ErrIgnorable)
		}
		return nil, fmt.Errorf("decode command of type %d: %w; run a newer version of berth on this server", t, ErrUnknown)
	}
	w := toWire(c)
	if err := d.Value(b[1:], w); err != nil {
		return nil, fmt.Errorf("decode command of type %d: %w", t, err)
	}
	fromWire(w, c)
	return c, nil
}

// Value reads into v what `Encoder.Value` has written after the first byte.
func (d *Decoder) Value(b []byte, v any) error {
	if d.dec == nil {
		d.dec = codec.NewDecoderBytes(b, handle)
	} else {
		d.dec.ResetBytes(b)
	}
	if err := d.dec.Decode(v); err != nil {
		return err
	}
	if n := d.dec.NumBytesRead(); n != len(b) {
		return fmt.Errorf("%d bytes left over", len(b)-n)
	}
	return nil
}

// Decode is for callers without a Decoder.
func Decode(b []byte) (Command, error) {
	var d Decoder
	return d.Decode(b)
}

func newCommand(t Type) Command {
	switch t {
	case TypeBatch:
		return new(Batch)
	case TypeCatalog:
		return new(Catalog)
	case TypeKV:
		return new(KV)
	case TypeSession:
		return new(Session)
	case TypeTxn:
		return new(Txn)
	case TypeReap:
		return new(Reap)
	case TypeCoordinates:
		return new(Coordinates)
	case TypeQuery:
		return new(Query)
	case TypeAutopilot:
		return new(Autopilot)
	case TypeACL:
		return new(ACL)
	case TypeClusterID:
		return new(ClusterID)
	case TypeVerify:
		return new(Verify)
	case TypeRoster:
		return new(Roster)
	case TypePin:
		return new(Pin)
	}
	return nil
}
