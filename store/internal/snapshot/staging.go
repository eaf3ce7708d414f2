// Package snapshot saves a state as an archive, and checks an archive of berth or Consul before a restore.
package snapshot

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"berth"
	"berth/internal/dropin/consulsnap"
	"berth/store/archive"
	"berth/store/fsm"
	"berth/store/internal/hosttoken"
	"berth/store/state"
)

// Origin is what berth adds to the meta.json of Consul's archives.
type Origin struct {
	Datacenter string
	Cluster    string `json:",omitempty"`
	History    string `json:",omitempty"`
	Sequence   int64  `json:",omitempty"` // of a scheduled backup
}

// joinFields returns one JSON object with the fields of several.
func joinFields(objects ...any) (all map[string]json.RawMessage) {
	for _, object := range objects {
		text, _ := json.Marshal(object) // structs of strings and numbers
		_ = json.Unmarshal(text, &all)
	}
	return all
}

// Save writes an archive of a state. dir is the data directory, or "".
func Save[Meta any](w io.Writer, dir string, reader *state.Reader, from Origin, meta func(index uint64, size int64) Meta) error {
	// The state first goes to a file, because tar needs its length.
	f, err := newScratch(dir)
	if err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	defer f.close()
	if err := fsm.Write(f, reader); err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	size, err := f.Seek(0, io.SeekCurrent)
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	return archive.Write(w, joinFields(meta(reader.Index(), size), from), f, size)
}

// Target is the server that restores an archive. Members matters only for Consul's format.
type Target struct {
	Dir        string // the data directory, or ""
	Datacenter string
	State      func() *state.Store
	Members    func() []berth.Member
}

// Staged is the checked state of an archive, in berth's format and in a temporary file.
type Staged struct {
	unpacked
	file   *scratch
	trust  hosttoken.Trust // of the running state, when the file was written
	raised uint64          // the index that the file has got if it needed a change
}

// Stage checks a whole archive, converts one of Consul's, and replaces its hosts' tokens and join tokens by those of the
// target, which may have none. The caller closes the result.
func Stage(r io.Reader, to Target) (*Staged, error) {
	f, err := newScratch(to.Dir)
	if err != nil {
		return nil, fmt.Errorf("restore snapshot: %w", err)
	}
	u, err := unpack(r, f, freeMemory())
	if err == nil && u.consul != nil {
		err = convertConsul(&u, f, to)
	}
	s := &Staged{unpacked: u, file: f}
	if err == nil {
		err = s.keepTrust(to)
	}
	if err == nil {
		return s, nil
	}
	s.Close()
	if disk := new(fs.PathError); errors.As(err, &disk) || errors.Is(err, errNoRoom) {
		return nil, fmt.Errorf("restore snapshot: %w", err)
	}
	return nil, berth.Invalid(fmt.Sprintf("failed to read snapshot file: %.500s", err))
}

// State reads the state from its start.
func (s *Staged) State() io.Reader { return io.NewSectionReader(s.file, 0, s.Size) }

// FromConsul reports whether the archive was Consul's.
func (s *Staged) FromConsul() bool { return s.consul != nil }

// Close removes the temporary file.
func (s *Staged) Close() { s.file.close() }

// unpacked is the checked state of an archive.
type unpacked struct {
	Meta   *archive.Meta        // as in the archive
	Index  uint64               // highest index
	Size   int64                // bytes in the scratch file
	consul *consulsnap.Snapshot // nil for berth's own format
}

// unpack checks the state of an archive, and writes it to f unless it is Consul's.
func unpack(r io.Reader, f *scratch, memory uint64) (unpacked, error) {
	f.room /= 2 // raft makes a copy
	return check(r, memory, f.fits, func(rows io.Reader) (index, newest uint64, err error) {
		return fsm.Check(newMemoryGuard(io.TeeReader(rows, f), memory), time.Now())
	})
}
