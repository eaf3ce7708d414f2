package fsm

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"iter"

	"berth/store/command"
	"berth/store/state"

	"github.com/hashicorp/raft"
)

// A snapshot is the magic, then records: a type byte, the length of the rest as a uvarint, and a row in msgpack. The
// first record is the header. The last one is the trailer with the number of records between them and the CRC-32C of
// all bytes before the trailer.
const (
	magic   = "berthsnp"
	version = 1

	// maxRecordBytes bounds the memory that a damaged length can make a restore allocate. The writer has the same
	// limit, so that raft never drops its log for a snapshot that cannot be read.
	maxRecordBytes = 256 << 20
)

// Types of records. The numbers must not change. Versions that do not know a type skip it when it has the high bit
// (`command.Ignorable`) and refuse the snapshot otherwise.
const (
	recHeader     = 1
	recNode       = 2
	recService    = 3
	recCheck      = 4
	recSession    = 5
	recKV         = 6
	recTombstone  = 7
	recLockDelay  = 8
	recCoordinate = 9
	recQuery      = 10
	recAutopilot  = 11
	recIndex      = 12
	recPolicy     = 13
	recRole       = 14
	recToken      = 15
	recACL        = 16 // settings
	recACLUse     = 17
	recHistory    = 18 | byte(command.Ignorable)
	recPin        = 19 | byte(command.Ignorable)
	recRoster     = 20 | byte(command.Ignorable)
	recTrailer    = 127
)

type header struct {
	Version int
	Index   uint64
}

type trailer struct {
	Records uint64
	CRC     uint32
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var errReplaying = errors.New("the state is ahead of raft, which is still reading the log after a start")

// Snapshot returns the state of the moment, without a copy. Raft names the snapshot by the last entry that it has
// passed to ApplyBatch, so it fails while Replay is ahead of raft.
func (f *FSM) Snapshot() (raft.FSMSnapshot, error) {
	if f.given < f.replayed {
		return nil, errReplaying
	}
	return &snapshot{f.State().Read()}, nil
}

type snapshot struct{ r *state.Reader }

// Persist writes the snapshot to sink and closes it, or cancels it on an error.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	if err := Write(sink, s.r); err != nil {
		_ = sink.Cancel()
		return err
	}
	return sink.Close()
}

// Release does nothing: a snapshot holds no resources.
func (s *snapshot) Release() {}

// Write writes the state of r as a snapshot.
func Write(w io.Writer, r *state.Reader) error {
	rw := newRecordWriter(w, r.Index())
	rw.records(r.Records())
	return rw.finish()
}

// recordWriter writes nothing after its first error, which finish returns.
type recordWriter struct {
	buf   *bufio.Writer
	sum   hash.Hash32
	enc   command.Encoder
	head  []byte
	count uint64 // of the records after the header
	err   error
}

func newRecordWriter(w io.Writer, index uint64) *recordWriter {
	rw := &recordWriter{buf: bufio.NewWriterSize(w, 256<<10), sum: crc32.New(castagnoli)}
	rw.put([]byte(magic))
	rw.row(recHeader, header{Version: version, Index: index})
	rw.count = 0
	return rw
}

func (w *recordWriter) records(all iter.Seq[state.Record]) {
	for rec := range all {
		if w.row(split(&rec)); w.err != nil {
			return
		}
	}
}

func (w *recordWriter) row(t byte, row any) {
	body, err := w.enc.Borrow(row)
	w.err = cmp.Or(w.err, err)
	w.raw(t, body)
}

func (w *recordWriter) raw(t byte, body []byte) {
	if len(body) > maxRecordBytes {
		w.err = cmp.Or(w.err, fmt.Errorf("a row of type %s has %d bytes, more than %d: delete it", kinds[t], len(body), maxRecordBytes))
	}
	w.head = binary.AppendUvarint(append(w.head[:0], t), uint64(len(body)))
	w.put(w.head)
	w.put(body)
	w.count++
}

func (w *recordWriter) put(b []byte) {
	if w.err == nil {
		w.sum.Write(b)
		_, w.err = w.buf.Write(b)
	}
}

func (w *recordWriter) finish() error {
	if w.row(recTrailer, trailer{Records: w.count, CRC: w.sum.Sum32()}); w.err == nil {
		w.err = w.buf.Flush()
	}
	if w.err != nil {
		return fmt.Errorf("write snapshot: %w", w.err)
	}
	return nil
}

// split returns the one row of a record, with its type.
func split(rec *state.Record) (byte, any) {
	switch {
	case rec.Node != nil:
		return recNode, rec.Node
	case rec.Service != nil:
		return recService, rec.Service
	case rec.Check != nil:
		return recCheck, rec.Check
	case rec.Session != nil:
		return recSession, rec.Session
	case rec.KV != nil:
		return recKV, rec.KV
	case rec.Tombstone != nil:
		return recTombstone, rec.Tombstone
	case rec.LockDelay != nil:
		return recLockDelay, rec.LockDelay
	case rec.Coordinate != nil:
		return recCoordinate, rec.Coordinate
	case rec.Query != nil:
		return recQuery, rec.Query
	case rec.Autopilot != nil:
		return recAutopilot, rec.Autopilot
	case rec.History != nil:
		return recHistory, rec.History
	case rec.Roster != nil:
		return recRoster, rec.Roster
	case rec.Pin != nil:
		return recPin, rec.Pin
	case rec.Policy != nil:
		return recPolicy, rec.Policy
	case rec.Role != nil:
		return recRole, rec.Role
	case rec.Token != nil:
		return recToken, rec.Token
	case rec.ACLSettings != nil:
		return recACL, rec.ACLSettings
	case rec.ACLUse != nil:
		return recACLUse, rec.ACLUse
	}
	return recIndex, rec.Index
}
