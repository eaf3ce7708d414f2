package replica

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"

	"berth/internal/datadir"
	"berth/store/command"
)

// The journal has the changes since the replica's file was written, so that a change costs its own
// size on disk, and not that of the catalog. Its first line names the file that it continues. Each
// entry has 4 bytes of length, 4 of CRC-32, and the payload of a deltas frame.
//
// The file with any number of leading entries is a state that the catalog once had. So whatever
// cannot be read is left out, and older versions may ignore the journal: servers send the rest.
const (
	journalSuffix = ".journal"
	entryHeadSize = 8
)

// journalHeader is the first line of the journal for a file with these frames.
func journalHeader(frames []byte) []byte {
	sum := crc32.Update(crc32.ChecksumIEEE([]byte(magic)), crc32.IEEETable, frames)
	return fmt.Appendf(nil, "%s%d %08x\n", datadir.ReplicaJournal.Header(), len(magic)+len(frames), sum)
}

func appendEntry(entries, payload []byte) []byte {
	entries = binary.BigEndian.AppendUint32(entries, uint32(len(payload)))
	entries = binary.BigEndian.AppendUint32(entries, crc32.ChecksumIEEE(payload))
	return append(entries, payload...)
}

// cutEntry returns the first payload. ok is false if there is none, or it is cut short or corrupt.
func cutEntry(entries []byte) (payload, rest []byte, ok bool) {
	if len(entries) < entryHeadSize {
		return nil, nil, false
	}
	size, sum := binary.BigEndian.Uint32(entries), binary.BigEndian.Uint32(entries[4:])
	rest = entries[entryHeadSize:]
	if size == 0 || uint64(size) > uint64(len(rest)) || crc32.ChecksumIEEE(rest[:size]) != sum {
		return nil, nil, false
	}
	return rest[:size], rest[size:], true
}

// appendSynced adds to the end of a file, and returns when that is on disk.
func appendSynced(name string, b []byte) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	if _, err = f.Write(b); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// replayJournal applies the journal to the state that was loaded from a file with these frames.
func (r *Replica) replayJournal(frames []byte) error {
	content, err := os.ReadFile(r.file + journalSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	entries, ok := bytes.CutPrefix(content, journalHeader(frames))
	if !ok {
		return nil // of another file, or of a newer format
	}
	var dec command.Decoder
	for len(entries) > 0 {
		var payload []byte
		if payload, entries, ok = cutEntry(entries); !ok {
			return errors.New("an entry is cut short or corrupt")
		}
		var d deltas
		if err := dec.Value(payload, &d); err != nil {
			return err
		}
		if err := r.State().ApplyChanges(d.Index, d.Deltas, d.Queries, d.Indexes); err != nil {
			return err
		}
		r.entryHash = d.EntryHash
	}
	return nil
}
