// Package journal keeps a small map of JSON values in one append-only file.
//
// The file has a header line, then one line per change: `<crc32c in hex> {"k":key,"v":value}`. A line without v
// removes the key. The file is rewritten when it has become much larger than the map.
package journal

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"berth/internal/datadir"
)

// A journal is rewritten when it is larger than compactBytes and than four times its map.
const compactBytes = 1 << 20

// Journal is safe for concurrent use. Put, Set and Remove only fill a buffer, so they may be called under a lock; their
// order is the order in the file. Commit writes the buffer: the first caller writes for all callers that wait.
//
// After a failed write, and after a damaged file was read, the next Commit rewrites the whole file. Open writes nothing,
// so that an agent starts on a full disk. A nil Journal accepts everything and keeps nothing.
type Journal struct {
	log *slog.Logger

	mu        sync.Mutex        // guards all below; never held during I/O
	idle      sync.Cond         // signalled when a flush ends
	file      file              // used only by the goroutine that flushes
	live      map[string][]byte // key -> its line in the file
	order     map[string]uint64 // key -> the value of kept after its last change
	kept      uint64            // counts the calls of keep
	liveBytes int               // sum of the lines in live
	buf       []byte            // lines that are not written yet
	seq       uint64            // number of the last change in buf
	done      uint64            // number of the last change on disk
	failed    uint64            // number of the last change whose flush failed with err
	err       error
	rewrite   bool // the file is damaged, or its end is not known: write all of it
	flushing  bool
	closed    bool
}

var errClosed = errors.New("journal is closed")

// Open reads the journal at path, if there is one. With durable, each Commit waits for fsync; without, changes survive
// the end of the process but not a power cut. A journal of a newer format is an error.
func Open(path string, durable bool, log *slog.Logger) (*Journal, error) {
	j := &Journal{log: log, file: file{path: path, durable: durable}, live: map[string][]byte{}, order: map[string]uint64{}}
	j.idle.L = &j.mu
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if err == nil && len(data) == 0 { // a journal has at least its header
		log.Error("journal is empty, though berth always writes a header: a user or a failing disk has emptied the file", "file", path)
	}
	if err := datadir.ServiceJournal.At(path).CheckVersion(data); err != nil {
		return nil, fmt.Errorf("%w, or move the file away to start without its records", err)
	}
	j.file.size = len(data)
	if bad := j.load(data); bad > 0 {
		log.Error("journal is damaged; its readable records are used, and the next write keeps a copy of the damaged file",
			"file", path, "bad_records", bad, "records", len(j.live))
		j.file.damaged, j.rewrite = data, true
	}
	return j, nil
}

// load fills live from the content of a file and counts damaged lines.
func (j *Journal) load(data []byte) (bad int) {
	if len(data) == 0 {
		return 0
	}
	body, ok := strings.CutPrefix(string(data), header)
	if !ok {
		return 1
	}
	for line := range strings.Lines(body) {
		if !strings.HasSuffix(line, "\n") { // left by a crash during a write, which no Commit has confirmed
			j.log.Warn("journal ends in an unfinished record, which is dropped", "file", j.file.path)
			j.rewrite = true
			return bad
		}
		e, ok := parseLine([]byte(line))
		switch {
		case !ok:
			bad++
		case e.Value == nil:
			j.forget(e.Key)
		default:
			j.keep(e.Key, []byte(line))
		}
	}
	return bad
}

// keep makes line the newest one of key.
func (j *Journal) keep(key string, line []byte) {
	j.liveBytes += len(line) - len(j.live[key])
	j.kept++
	j.live[key], j.order[key] = line, j.kept
}

func (j *Journal) forget(key string) {
	j.liveBytes -= len(j.live[key])
	delete(j.live, key)
	delete(j.order, key)
}

// Entries calls f for every key, in order.
func (j *Journal) Entries(f func(key string, value []byte)) { j.visit(strings.Compare, f) }

// Replay calls f for every key, in the order of their last changes.
func (j *Journal) Replay(f func(key string, value []byte)) { j.visit(j.byChange, f) }

func (j *Journal) byChange(a, b string) int { return cmp.Compare(j.order[a], j.order[b]) }

func (j *Journal) visit(compare func(a, b string) int, f func(key string, value []byte)) {
	if j == nil {
		return
	}
	j.mu.Lock()
	entries := make([]entry, 0, len(j.live))
	for _, key := range slices.SortedFunc(maps.Keys(j.live), compare) {
		if e, ok := parseLine(j.live[key]); ok {
			entries = append(entries, e)
		}
	}
	j.mu.Unlock()
	for _, e := range entries {
		f(e.Key, e.Value)
	}
}

// Record is an encoded change, made before a lock is taken.
type Record struct {
	key  string
	line []byte
}

// Encode makes the Record that sets key to value.
func (j *Journal) Encode(key string, value any) (Record, error) {
	if j == nil {
		return Record{}, nil
	}
	b, err := json.Marshal(value)
	if err != nil {
		return Record{}, fmt.Errorf("encode %s: %w", key, err)
	}
	line, err := encodeLine(key, b)
	if err != nil {
		return Record{}, fmt.Errorf("encode %s: %w", key, err)
	}
	return Record{key, line}, nil
}

// Put buffers r.
func (j *Journal) Put(r Record) {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.keep(r.key, r.line)
	j.buf = append(j.buf, r.line...)
	j.seq++
}

// Set is Encode and Put.
func (j *Journal) Set(key string, value any) error {
	r, err := j.Encode(key, value)
	if err == nil {
		j.Put(r)
	}
	return err
}

// Remove buffers the removal of key. Without that key in the journal it does nothing.
func (j *Journal) Remove(key string) {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if _, ok := j.live[key]; !ok {
		return
	}
	line, err := encodeLine(key, nil)
	if err != nil {
		return // cannot happen: the key was encoded before
	}
	j.forget(key)
	j.buf = append(j.buf, line...)
	j.seq++
}

// Commit returns when everything that was buffered before the call is on disk, or could not be written. It blocks on
// the disk.
func (j *Journal) Commit() error {
	if j == nil {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	want := j.seq
	for {
		switch {
		case j.done >= want && !j.rewrite:
			return nil
		case j.closed:
			return errClosed
		case j.flushing:
			j.idle.Wait()
			if j.done < want && j.failed >= want {
				return j.err
			}
		default:
			if err := j.flush(); err != nil {
				return err
			}
		}
	}
}

// flush writes the buffer. The caller holds mu, which is released during I/O.
func (j *Journal) flush() error {
	j.flushing = true
	last, buf := j.seq, j.buf
	j.buf = nil
	size := j.file.size
	whole := j.rewrite || size == 0 || (size+len(buf) > compactBytes && size > 4*j.liveBytes)
	if whole {
		buf = j.image()
	}
	j.mu.Unlock()

	var err error
	if whole {
		err = j.file.replace(buf, j.log)
	} else {
		err = j.file.append(buf)
	}

	j.mu.Lock()
	j.flushing = false
	j.err, j.rewrite = err, err != nil
	if err != nil {
		j.failed = last
	} else {
		j.done = last
	}
	j.idle.Broadcast()
	return err
}

// image is the content of a file that has only the map; the caller holds mu.
func (j *Journal) image() []byte {
	keys := slices.SortedFunc(maps.Keys(j.live), j.byChange)
	b := append(make([]byte, 0, len(header)+j.liveBytes), header...)
	for _, k := range keys {
		b = append(b, j.live[k]...)
	}
	return b
}

// Pending tells whether Commit has something to write.
func (j *Journal) Pending() bool {
	if j == nil {
		return false
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.buf) > 0 || j.rewrite
}

// Close commits, syncs and closes the file.
func (j *Journal) Close() error {
	if j == nil {
		return nil
	}
	err := j.Commit()
	j.mu.Lock()
	defer j.mu.Unlock()
	for j.flushing {
		j.idle.Wait()
	}
	if j.closed {
		return nil
	}
	j.closed = true
	return errors.Join(err, j.file.close())
}
