package replica

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/flap"
	"berth/internal/signal"
	"berth/store/state"
)

// The disk follows each change but those of flapping rows, so that an agent that was killed knows the newest services.
// The pause between writes of the whole file grows with its size, which bounds the load on the disk.
const (
	saveDelay    = 100 * time.Millisecond // readers that a change wakes go first
	savePauseMin = 150 * time.Millisecond
	savePauseMax = 30 * time.Second
	saveRate     = 512 << 10 // bytes per second

	// The journal may grow to the size of the file, or to this if it is more.
	minJournalSize = 1 << 20
)

// version is the copy at one index.
type version struct {
	state     *state.Reader
	entryHash uint64
}

// saver keeps a replica on disk: changes go to the journal, and when that is full, the whole copy
// to the file. One goroutine calls changed and replaced, and another one run.
type saver struct {
	file string // "": nothing is saved
	log  *slog.Logger
	wake chan struct{} // has one slot

	mu      sync.Mutex // guards the rest
	latest  *version   // nil: the file has it, even without the journal
	entries []byte     // for the journal; they lead from what is on disk to latest
	room    int        // bytes that the journal can still take
	whole   bool       // the journal cannot lead to latest, so the file must be written

	saved   *state.Reader // what the disk has, or is being given; nil before the first write
	flaps   flap.Detector
	waiting map[string]time.Time // when each flapping row in entries settles
	later   *time.Timer          // wakes run at the first of those times
}

func newSaver(file string, log *slog.Logger) *saver {
	return &saver{file: file, log: log, wake: make(chan struct{}, 1), waiting: map[string]time.Time{}}
}

// changed has v saved, which a deltas frame with this payload has made of the version before. It does
// not wait for the disk.
func (s *saver) changed(v *version, frame *deltas, payload []byte) {
	if s.file == "" {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latest = v
	s.room -= entryHeadSize + len(payload)
	if s.whole = s.whole || payload == nil || s.room < 0; s.whole {
		s.entries = nil
	} else {
		s.entries = appendEntry(s.entries, payload)
	}
	if s.whole || !s.canWait(frame) {
		signal.Wake(s.wake)
	} else {
		s.postpone(frame)
	}
}

// replaced is changed for a version that does not follow from the one before.
func (s *saver) replaced(v *version) { s.changed(v, nil, nil) }

// run saves changes until ctx ends. Then it writes the file, which older versions can read too.
func (s *saver) run(ctx context.Context) {
	var fileDue time.Time // the file is not written again before it; the journal need not wait
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
			continue
		case <-s.wake:
		}
		delay := saveDelay
		if s.needsFile() {
			delay = max(delay, time.Until(fileDue))
		}
		if backoff.Sleep(ctx, delay) != nil {
			continue
		}
		if pause := s.save(); pause > time.Until(fileDue) {
			fileDue = time.Now().Add(pause)
		}
		_ = backoff.Sleep(ctx, savePauseMin)
	}
	s.mu.Lock()
	s.whole = s.latest != nil
	s.mu.Unlock()
	s.save()
}

func (s *saver) needsFile() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.whole
}

// save writes what has changed, and returns the pause before the next write of the file.
func (s *saver) save() time.Duration {
	s.mu.Lock()
	v, entries, whole := s.latest, s.entries, s.whole
	s.entries, s.whole = nil, false
	if v != nil {
		s.saved = v.state
	}
	clear(s.waiting)
	if whole {
		s.latest, s.room = nil, minJournalSize
	}
	s.mu.Unlock()

	var err error
	written := len(entries)
	switch {
	case whole:
		written, err = s.writeFile(v)
	case written > 0:
		err = appendSynced(s.file+journalSuffix, entries)
	default:
		return 0
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.log.Warn("the copy of the catalog cannot be saved, trying again", "err", err)
		s.latest, s.entries, s.whole = cmp.Or(s.latest, v), nil, true
		signal.Wake(s.wake)
		return savePauseMax
	}
	if whole {
		s.room += max(0, written-minJournalSize)
	}
	return min(max(time.Duration(written)*time.Second/saveRate, savePauseMin), savePauseMax)
}

// writeFile replaces the file, and then the journal by an empty one.
func (s *saver) writeFile(v *version) (size int, err error) {
	content, err := v.encode()
	if err != nil {
		return 0, err
	}
	if err := datadir.Replica.At(s.file).Write(content); err != nil {
		return 0, err
	}
	return len(content), datadir.ReplicaJournal.At(s.file + journalSuffix).Write(journalHeader(content[len(magic):]))
}
