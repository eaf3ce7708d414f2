package journal

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"log/slog"
	"os"
	"strconv"
	"time"

	"berth/internal/datadir"
	"berth/internal/datadir/disk"
)

// header is the first line of a journal; the number is the version of the format.
var header = datadir.ServiceJournal.Header()

var crcTable = crc32.MakeTable(crc32.Castagnoli)

// entry is the JSON of one line.
type entry struct {
	Key   string          `json:"k"`
	Value json.RawMessage `json:"v,omitempty"` // empty: the key was removed
}

func parseLine(line []byte) (e entry, ok bool) {
	if len(line) < 10 || line[8] != ' ' {
		return e, false
	}
	sum, err := strconv.ParseUint(string(line[:8]), 16, 32)
	body := line[9 : len(line)-1]
	if err != nil || crc32.Checksum(body, crcTable) != uint32(sum) {
		return e, false
	}
	return e, json.Unmarshal(body, &e) == nil && e.Key != ""
}

func encodeLine(key string, value []byte) ([]byte, error) {
	body, err := json.Marshal(entry{Key: key, Value: value})
	if err != nil {
		return nil, err
	}
	line := make([]byte, 0, len(body)+10)
	line = fmt.Appendf(line, "%08x ", crc32.Checksum(body, crcTable))
	line = append(line, body...)
	return append(line, '\n'), nil
}

// file is a journal on disk.
type file struct {
	path    string
	durable bool     // fsync after each append
	open    *os.File // nil until the next append
	size    int
	damaged []byte // the file as it was read; the next write keeps a copy of it
}

func (f *file) append(lines []byte) (err error) {
	if f.open == nil {
		if f.open, err = os.OpenFile(f.path, os.O_APPEND|os.O_WRONLY, 0); err != nil {
			return err
		}
	}
	if _, err := f.open.Write(lines); err != nil {
		return fmt.Errorf("append to %s: %w", f.path, err)
	}
	f.size += len(lines)
	if !f.durable {
		return nil
	}
	if err := datasync(f.open); err != nil {
		return fmt.Errorf("sync %s: %w", f.path, err)
	}
	return nil
}

// replace writes the whole file again.
func (f *file) replace(content []byte, log *slog.Logger) error {
	if f.damaged != nil {
		aside := f.path + ".corrupt-" + strconv.FormatInt(time.Now().UnixNano(), 10)
		if err := disk.Replace(aside, f.damaged, 0o600); err != nil {
			return fmt.Errorf("keep a copy of the damaged %s: %w", f.path, err)
		}
		log.Warn("a copy of the damaged journal was kept", "file", f.path, "copy", aside)
		f.damaged = nil
	}
	if err := disk.Replace(f.path, content, 0o600); err != nil {
		return fmt.Errorf("write %s: %w", f.path, err)
	}
	if f.open != nil {
		f.open.Close()
	}
	f.open, f.size = nil, len(content)
	return nil
}

func (f *file) close() error {
	if f.open == nil {
		return nil
	}
	err := f.open.Sync()
	if cerr := f.open.Close(); err == nil {
		err = cerr
	}
	return err
}
