package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"time"

	"berth/store/command"
	"berth/store/state"
)

// The change stream is a sequence of frames: 4 bytes of length, one type byte, msgpack. It begins with
// a hello. A snapshot (records, then end) follows unless the follower can resume; then deltas and
// heartbeats. The file of a replica is a snapshot in the same frames.
const (
	frameHello     = 1
	frameRecords   = 2
	frameEnd       = 3
	frameDeltas    = 4
	frameHeartbeat = 5
	framePacked    = 6 // compressed frames, for followers that ask for it
)

const (
	streamVersion = 1
	maxFrame      = 64 << 20
	recordsPer    = 15 // in one frame
)

// hello starts a stream. Resumed: the follower keeps its state, and the frames after Seq follow.
type hello struct {
	Version    int
	Feed       string // ID of the feed
	Resumed    bool
	Seq        uint64
	HasQueries bool // false from servers before 0.3.0, which send no prepared queries
}

// records are a part of a snapshot.
type records struct {
	Records []state.Record
	Queries []state.QueryDelta `codec:",omitempty"`
}

// endRecords ends a snapshot, which is the state at Index.
type endRecords struct {
	Index     uint64
	Seq       uint64
	EntryHash uint64 `codec:"Mark"` // of the log's entry at Index: servers with the same entry there have the same state

	HasQueries   bool `codec:",omitempty"` // the snapshot has all prepared queries
	ExactIndexes bool `codec:",omitempty"` // see state.Reader.HasExactIndexes
}

// deltas are the changes up to Index.
type deltas struct {
	Index     uint64
	Seq       uint64
	EntryHash uint64 `codec:"Mark"`
	Deltas    []state.Delta
	Queries   []state.QueryDelta    `codec:",omitempty"`
	Indexes   *state.CatalogIndexes `codec:",omitempty"` // nil from servers before 0.3.0
}

// heartbeat shows that the server lives, how current it is, and who leads.
type heartbeat struct {
	Index  uint64
	Leader string
	Lag    time.Duration // since the server had all that the leader had committed
	Exact  bool          // false from servers of 0.1.0, whose Lag is only the time since any message of the leader
	Now    int64         // the leader's wall clock in Unix nanoseconds; 0 from servers before 0.3.0
}

// position is how far a follower has come. The zero value means that it has nothing yet.
type position struct {
	feed      string // ID of the feed that seq belongs to
	seq       uint64 // number of the last frame
	index     uint64 // of the state
	entryHash uint64 // of the log's entry at index
}

// path is the URL path that asks a server for the stream from this position on. Agents of older versions do not ask for packed
// frames.
func (p position) path() string {
	return fmt.Sprintf("/internal/store/replica?packed=1&feed=%s&seq=%d&index=%d&mark=%d", p.feed, p.seq, p.index, p.entryHash)
}

func parsePosition(q url.Values) position {
	number := func(key string) uint64 {
		n, _ := strconv.ParseUint(q.Get(key), 10, 64)
		return n
	}
	return position{q.Get("feed"), number("seq"), number("index"), number("mark")}
}

// encodeFrame returns a whole frame.
func encodeFrame(kind byte, v any) ([]byte, error) {
	b, err := command.EncodeValue(kind, v)
	if err != nil {
		return nil, err
	}
	out := make([]byte, 4, 4+len(b))
	binary.BigEndian.PutUint32(out, uint32(len(b)))
	return append(out, b...), nil
}

// frameWriter writes frames until the first error, and keeps this error.
type frameWriter struct {
	w   io.Writer
	err error
}

func (w *frameWriter) write(frame []byte) {
	if w.err == nil {
		_, w.err = w.w.Write(frame)
	}
}

func (w *frameWriter) send(kind byte, v any) {
	if w.err != nil {
		return
	}
	b, err := encodeFrame(kind, v)
	w.err = err
	w.write(b)
}

// sendRecords writes rows in one frame, or in one each if together they exceed the reader's limit in bytes.
func (w *frameWriter) sendRecords(rows []state.Record, limit int) {
	if w.err != nil {
		return
	}
	var frame []byte
	if frame, w.err = encodeFrame(frameRecords, &records{Records: rows}); len(frame) <= limit {
		w.write(frame)
		return
	}
	for row := range slices.Chunk(rows, 1) {
		w.send(frameRecords, &records{Records: row})
	}
}

// snapshot writes a replica's rows, then end with the index of the state.
func (w *frameWriter) snapshot(from *state.Reader, end endRecords) {
	var batch []state.Record
	for rec := range from.CatalogRecords() {
		if batch = append(batch, rec); len(batch) == recordsPer {
			w.sendRecords(batch, maxFrame)
			batch = batch[:0]
		}
	}
	if len(batch) > 0 {
		w.sendRecords(batch, maxFrame)
	}
	for queries := range slices.Chunk(slices.Collect(from.ReplicaQueries()), recordsPer) {
		w.send(frameRecords, &records{Queries: queries})
	}
	end.Index, end.HasQueries, end.ExactIndexes = from.Index(), from.HasQueries(), from.HasExactIndexes()
	w.send(frameEnd, &end)
}

// readFrame reads one frame into buf or, if buf is too small, into a new buffer. It returns this buffer as next.
func readFrame(r io.Reader, buf []byte) (kind byte, payload, next []byte, err error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, nil, buf, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n < 1 || n > maxFrame {
		return 0, nil, buf, errors.New("change stream: frame of impossible length")
	}
	if cap(buf) < int(n) {
		buf = make([]byte, n)
	}
	buf = buf[:n]
	if _, err := io.ReadFull(r, buf); err != nil {
		return 0, nil, buf, fmt.Errorf("change stream: %w", err)
	}
	return buf[0], buf[1:], buf, nil
}
