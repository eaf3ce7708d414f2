package fsm

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"reflect"
	"time"

	"berth"
	"berth/internal/datadir/format"
	"berth/store/command"
	"berth/store/state"
)

// ErrBadSnapshot: the input is damaged, incomplete, or no snapshot of a version that this server knows.
var ErrBadSnapshot = errors.New("not a valid snapshot")

// newerError says what this version does not know of a snapshot that may well be intact.
type newerError string

func (e newerError) Error() string {
	return "the snapshot was written by a newer version of berth: " + string(e) + "; use that version"
}

func (newerError) Is(target error) bool { return target == ErrBadSnapshot || target == format.ErrNewer }

// foreignError is for input without the magic.
type foreignError struct{}

func (foreignError) Error() string {
	return fmt.Sprintf("%v: it does not start with %q", ErrBadSnapshot, magic)
}

func (foreignError) Is(target error) bool {
	return target == ErrBadSnapshot || target == format.ErrForeign
}

// Restore replaces the state by a snapshot. After an error the state is as before.
func (f *FSM) Restore(rc io.ReadCloser) error {
	defer rc.Close()
	st, err := Read(rc, f.onCommit)
	if err != nil {
		return err
	}
	f.replayed, f.given = 0, 0
	st.Replace(f.State())
	old := f.store.Swap(st)
	f.logger.Info("restored the state from a snapshot", "index", st.Index())
	if f.onCommit != nil {
		f.onCommit(state.Commit{Index: st.Index(), Changes: []berth.Change{{All: true}}})
	}
	old.Abandon()
	return nil
}

// Read returns a new store with the state of a snapshot; for onCommit see `state.New`. Errors are ErrBadSnapshot
// or come from r.
func Read(r io.Reader, onCommit func(state.Commit)) (*state.Store, error) {
	rr := newRecordReader(r)
	index, err := rr.start()
	if err != nil {
		return nil, err
	}
	l := state.NewLoader(onCommit)
	if err := rr.load(newRecord, l.Add); err != nil {
		return nil, err
	}
	return l.Done(index), nil
}

// Check reads a snapshot from outside and refuses also those that no cluster can have written. newest is its highest
// index, after which a cluster with this state must continue; in snapshots of older versions it can be above index.
// It builds the whole state, so that a caller can see whether that fits into memory. The time has no effect.
func Check(r io.Reader, now time.Time) (index, newest uint64, err error) {
	rr := newRecordReader(r)
	if index, err = rr.startStrict(); err != nil {
		return 0, 0, err
	}
	l := state.NewLoader(nil)
	l.Strict(index, now)
	if err := rr.load(newRecord, l.Add); err != nil {
		return 0, 0, err
	}
	return index, l.Newest(), nil
}

// Verify refuses the same snapshots as Check, but holds only one row at a time.
func Verify(r io.Reader, _ time.Time) error {
	_, err := VerifiedIndex(r)
	return err
}

// VerifiedIndex is Verify, and also returns the index of the state.
func VerifiedIndex(r io.Reader) (uint64, error) {
	rr := newRecordReader(r)
	index, err := rr.startStrict()
	if err != nil {
		return 0, err
	}
	v, rows := state.NewVerifier(index, time.Time{}), reusedRows{}
	return index, rr.load(rows.record, v.Add)
}

type recordReader struct {
	r       *bufio.Reader
	sum     hash.Hash32
	dec     command.Decoder
	records uint64
	body    bytes.Buffer
}

func newRecordReader(r io.Reader) *recordReader {
	return &recordReader{r: bufio.NewReaderSize(r, 256<<10), sum: crc32.New(castagnoli)}
}

// load decodes each row into a record from empty, see newRecord, and passes that to add.
func (rr *recordReader) load(empty func(t byte) (*state.Record, any), add func(state.Record) error) error {
	return rr.each(func(t byte, body []byte) error {
		rec, row := empty(t)
		if row == nil {
			if t&byte(command.Ignorable) != 0 {
				return nil
			}
			return newerError(fmt.Sprintf("record type %d is not known", t))
		}
		if err := rr.dec.Value(body, row); err != nil {
			return err
		}
		return add(*rec)
	})
}

// each calls f with all records between header and trailer, and checks the trailer.
func (rr *recordReader) each(f func(t byte, body []byte) error) error {
	var newer error // counts only if the checksum shows that it is no corruption
	for {
		sum := rr.sum.Sum32()
		t, body, err := rr.next()
		if err != nil {
			return err
		}
		if t == recTrailer {
			return cmp.Or(rr.finish(body, sum), newer)
		}
		if newer == nil {
			err = f(t, body)
		}
		if _, ok := errors.AsType[newerError](err); ok {
			newer = err
		} else if err != nil {
			return fmt.Errorf("%w: record %d: %w", ErrBadSnapshot, rr.records, err)
		}
		rr.records++
	}
}

// start reads the header and returns the state's index.
func (rr *recordReader) start() (uint64, error) {
	b := make([]byte, len(magic))
	if _, err := io.ReadFull(rr.r, b); err != nil {
		return 0, cut(err)
	}
	if string(b) != magic {
		return 0, foreignError{}
	}
	rr.sum.Write(b)
	t, body, err := rr.next()
	if err != nil {
		return 0, err
	}
	var h header
	if t != recHeader {
		return 0, fmt.Errorf("%w: it starts with a record of type %d instead of the header", ErrBadSnapshot, t)
	}
	if err := rr.dec.Value(body, &h); err != nil {
		return 0, fmt.Errorf("%w: header: %w", ErrBadSnapshot, err)
	}
	if h.Version > version {
		return 0, newerError(fmt.Sprintf("it has version %d, this server knows version %d", h.Version, version))
	}
	if h.Version != version {
		return 0, fmt.Errorf("%w: it has version %d, this server knows version %d; use a berth that wrote it", ErrBadSnapshot, h.Version, version)
	}
	return h.Index, nil
}

// startStrict is start for a snapshot from outside.
func (rr *recordReader) startStrict() (uint64, error) {
	index, err := rr.start()
	if index >= state.MaxIndex {
		return 0, fmt.Errorf("%w: its index is %d, no cluster gets that far", ErrBadSnapshot, index)
	}
	return index, err
}

// next returns the next record; body is valid until the following call.
func (rr *recordReader) next() (t byte, body []byte, err error) {
	if t, err = rr.r.ReadByte(); err != nil {
		return 0, nil, cut(err)
	}
	n, err := binary.ReadUvarint(rr.r)
	if err != nil {
		return 0, nil, cut(err)
	}
	if n > maxRecordBytes {
		return 0, nil, fmt.Errorf("%w: record %d claims to have %d bytes", ErrBadSnapshot, rr.records, n)
	}
	rr.body.Reset()
	if _, err := io.CopyN(&rr.body, rr.r, int64(n)); err != nil {
		return 0, nil, cut(err)
	}
	rr.sum.Write(binary.AppendUvarint([]byte{t}, n))
	rr.sum.Write(rr.body.Bytes())
	return t, rr.body.Bytes(), nil
}

func cut(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: it ends too early", ErrBadSnapshot)
	}
	return fmt.Errorf("read snapshot: %w", err)
}

// reusedRows has one record of each type, for readers that keep no row. With new ones, they would
// leave as much garbage as the state is large.
type reusedRows map[byte]*state.Record

// record is newRecord, but overwrites its last result for that type.
func (r reusedRows) record(t byte) (rec *state.Record, row any) {
	if rec = r[t]; rec == nil {
		r[t], row = newRecord(t)
		return r[t], row
	}
	if _, row = split(rec); t == recKV {
		*rec.KV = berth.KVEntry{Value: rec.KV.Value[:0]}
	} else {
		reflect.ValueOf(row).Elem().SetZero()
	}
	return rec, row
}

// newRecord returns a record with an empty row of type t, and that row; nil for unknown types.
func newRecord(t byte) (rec *state.Record, row any) {
	rec = new(state.Record)
	switch t {
	case recNode:
		rec.Node = new(berth.Node)
	case recService:
		rec.Service = new(berth.ServiceInstance)
	case recCheck:
		rec.Check = new(berth.Check)
	case recSession:
		rec.Session = new(berth.Session)
	case recKV:
		rec.KV = new(berth.KVEntry)
	case recTombstone:
		rec.Tombstone = new(state.Tombstone)
	case recLockDelay:
		rec.LockDelay = new(state.LockDelay)
	case recCoordinate:
		rec.Coordinate = new(berth.NodeCoordinate)
	case recQuery:
		rec.Query = new(berth.PreparedQuery)
	case recAutopilot:
		rec.Autopilot = new(berth.AutopilotConfig)
	case recHistory:
		rec.History = new(berth.HistoryEntry)
	case recRoster:
		rec.Roster = new(state.Roster)
	case recPin:
		rec.Pin = new(state.Pin)
	case recPolicy:
		rec.Policy = new(berth.ACLPolicy)
	case recRole:
		rec.Role = new(berth.ACLRole)
	case recToken:
		rec.Token = new(berth.ACLToken)
	case recACL:
		rec.ACLSettings = new(state.ACLSettings)
	case recACLUse:
		rec.ACLUse = new(berth.ACLUse)
	case recIndex:
		rec.Index = new(state.IndexRow)
	default:
		return nil, nil
	}
	_, row = split(rec)
	return rec, row
}

// finish checks that the trailer is right and nothing follows. sum is the checksum of all bytes before the trailer.
func (rr *recordReader) finish(body []byte, sum uint32) error {
	var t trailer
	if err := rr.dec.Value(body, &t); err != nil {
		return fmt.Errorf("%w: trailer: %w", ErrBadSnapshot, err)
	}
	if t.Records != rr.records {
		return fmt.Errorf("%w: it has %d records, its trailer says %d", ErrBadSnapshot, rr.records, t.Records)
	}
	if t.CRC != sum {
		return fmt.Errorf("%w: its checksum does not match", ErrBadSnapshot)
	}
	if _, err := rr.r.ReadByte(); !errors.Is(err, io.EOF) {
		return fmt.Errorf("%w: there is something after its end", ErrBadSnapshot)
	}
	return nil
}
