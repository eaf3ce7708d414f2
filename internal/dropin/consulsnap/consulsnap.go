// Package consulsnap reads the state.bin of a Consul snapshot into berth's types.
//
// The file is a msgpack header followed by records, each a type byte and one msgpack value.
// What Consul can store and berth cannot is left out and reported. What no cluster can have
// written is passed on, for the checks of a restore to refuse.
package consulsnap

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"berth"
)

// Snapshot is what berth can use of Consul's state.
type Snapshot struct {
	Index        uint64 // of the last change of a table; the archive's index may be higher
	Bootstrapped uint64 // index of the ACL bootstrap, or 0

	Nodes       []*berth.NodeServices
	Coordinates []*berth.NodeCoordinate
	Sessions    []*berth.Session
	Keys        []*berth.KVEntry
	Tombstones  map[string]uint64
	Queries     []*berth.PreparedQuery
	Autopilot   *berth.AutopilotConfig
	Policies    []*berth.ACLPolicy
	Roles       []*berth.ACLRole
	Tokens      []*berth.ACLToken

	Report
}

// Record describes one record of the file.
type Record struct {
	Kind string
	Size int    // bytes
	Key  string // of a KVS record

	Datacenter string // of a record that registers a node
}

// Detect reports whether r is at the start of Consul's state. It consumes nothing.
func Detect(r *bufio.Reader) bool {
	const header = "\x81\xa9LastIndex"
	b, _ := r.Peek(len(header))
	return string(b) == header
}

// Read reads a whole state.
func Read(in io.Reader) (*Snapshot, error) { return read(in, nil) }

// Inspect calls visit for each record, and reports what Read would. It keeps no key in memory.
func Inspect(in io.Reader, visit func(Record)) (*Report, error) {
	s, err := read(in, visit)
	if err != nil {
		return nil, err
	}
	return &s.Report, nil
}

type reader struct {
	*Snapshot
	frames  framer
	decoder *codec.Decoder
	visit   func(Record) // nil unless inspecting
	current Record
	body    []byte // of the current record

	// instances are those of the last node, by lower-case ID; nil for one that is left out.
	instances map[string]*berth.ServiceInstance
}

var handle = func() *codec.MsgpackHandle {
	h := new(codec.MsgpackHandle)
	h.MaxDepth = 64
	return h
}()

func read(in io.Reader, visit func(Record)) (*Snapshot, error) {
	r := &reader{
		Snapshot: &Snapshot{Tombstones: map[string]uint64{}},
		frames:   framer{r: bufio.NewReaderSize(in, 64<<10)},
		decoder:  codec.NewDecoderBytes(nil, handle),
		visit:    visit,
	}
	if err := r.header(); err != nil {
		return nil, fmt.Errorf("header of Consul's snapshot: %w", err)
	}
	for n := 0; ; n++ {
		t, err := r.frames.r.ReadByte()
		if errors.Is(err, io.EOF) {
			r.prune()
			return r.Snapshot, nil
		}
		if err == nil {
			err = r.record(kindOf(t))
		}
		if err != nil {
			return nil, fmt.Errorf("record %d of Consul's snapshot: %w", n, err)
		}
	}
}

func (r *reader) header() error {
	body, err := r.frames.next(1 << 10)
	if err != nil {
		return err
	}
	var h struct{ LastIndex uint64 }
	err = r.decode(body, &h)
	r.Index = h.LastIndex
	return err
}

func (r *reader) record(k kind) error {
	body, err := r.frames.next(k.limit())
	if err != nil {
		return err
	}
	r.current, r.body = Record{Kind: k.name, Size: 1 + len(body)}, body
	if k.read != nil {
		err = k.read(r, body)
	} else if k.omitted != "" {
		r.LeftOut.add(k.omitted, "")
	}
	if err == nil && r.visit != nil {
		r.visit(r.current)
	}
	return err
}

func (r *reader) decode(body []byte, into any) error {
	r.decoder.ResetBytes(body)
	return r.decoder.Decode(into)
}
