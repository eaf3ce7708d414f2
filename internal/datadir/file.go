package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"berth/internal/datadir/disk"
	"berth/internal/datadir/format"
	"berth/internal/datadir/sealed"
	"berth/internal/text/textfile"
)

// File is a state file at a path. Without a path, as for an agent without a data directory, it is
// always missing and saves nothing.
type File struct {
	*Spec
	Path string
	// ReadFile replaces os.ReadFile in Load. It may be nil.
	ReadFile func(path string) ([]byte, error)
}

// In returns the file in a data directory, which may be "".
func (s *Spec) In(dir string) File {
	if dir == "" {
		return s.At("")
	}
	return s.At(filepath.Join(dir, s.Name))
}

// At returns the file for a caller that is given its whole path.
func (s *Spec) At(path string) File { return File{Spec: s, Path: path} }

// Header returns the text with which this version starts the file.
func (s *Spec) Header() string {
	if s.header == "" {
		return ""
	}
	return fmt.Sprintf(s.header, s.Version)
}

// Load verifies the file and passes what follows its header to decode, whose error means corruption.
// It reports whether decode has succeeded. A missing file is no error; for any other that cannot be
// used, the policy chooses between an error and a warning. log may be nil.
func (f File) Load(log *slog.Logger, decode func(body []byte) error) (ok bool, err error) {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	if err = f.read(log, decode); err == nil || errors.Is(err, fs.ErrNotExist) {
		return err == nil, nil
	}
	newer := errors.Is(err, format.ErrNewer)
	switch _, unreadable := errors.AsType[*fs.PathError](err); {
	case newer && f.newer != refuse, !newer && f.corrupt != refuse:
		log.Warn(f.Name+" cannot be read: "+f.recovery, "file", f.Path, "err", err)
		return false, nil
	case newer && f.corrupt != refuse:
		return false, fmt.Errorf("%w, or move the file away: %s", err, f.recovery)
	case newer:
		return false, err
	case unreadable: // the content may be intact, so nobody should be told to remove it
		return false, fmt.Errorf("%w: check the file's permissions and the disk", err)
	}
	return false, fmt.Errorf("%w: %s", err, f.recovery)
}

func (f File) read(log *slog.Logger, decode func([]byte) error) (err error) {
	var data []byte
	switch {
	case f.Path == "":
		err = fs.ErrNotExist
	case f.checksummed:
		data, err = sealed.Read(f.Path, log)
	case f.ReadFile != nil:
		data, err = f.ReadFile(f.Path)
	default:
		data, err = os.ReadFile(f.Path)
	}
	if err != nil {
		return err
	}
	version := f.versionOf(data)
	if err := format.Check(f.Path, version, f.Version); err != nil {
		return err
	}
	body, ok := bytes.CutPrefix(data, []byte(f.Header()))
	if !ok || version == 0 && !f.versionOptional {
		return fmt.Errorf("%s is corrupt: its format is not recognized", f.Path)
	}
	if err := decode(body); err != nil {
		return fmt.Errorf("%s cannot be read: %w", f.Path, err)
	}
	return nil
}

// versionOf returns the format version that data declares, or 0.
func (s *Spec) versionOf(data []byte) uint64 {
	if s.versionKey != "" {
		return format.JSONVersion(textfile.Plain(data), s.versionKey)
	}
	return format.HeaderVersion(data, s.header)
}

// CheckVersion returns format.ErrNewer if data is of a later format. It is for files with their own reader.
func (f File) CheckVersion(data []byte) error {
	return format.Check(f.Path, f.versionOf(data), f.Version)
}

// LoadJSON is Load for a JSON file. Unless ok, the value is zero, never partly decoded.
func LoadJSON[T any](f File, log *slog.Logger) (value T, ok bool, err error) {
	var decoded T
	ok, err = f.Load(log, func(body []byte) error { return json.Unmarshal(textfile.Plain(body), &decoded) })
	if ok {
		value = decoded
	}
	return value, ok, err
}

// Save replaces the file with its header and body. After a crash it has the old or the new content.
func (f File) Save(body string) error { return f.Write([]byte(f.Header() + body)) }

// SaveJSON is Save for a JSON file. The version is a field of value.
func (f File) SaveJSON(value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return f.Write(data)
}

// Write is Save for content that already starts with the header, so that a large file is not copied.
func (f File) Write(content []byte) error {
	if f.Path == "" {
		return nil
	}
	if f.newer == preserve {
		old, _ := os.ReadFile(f.Path) // an unreadable file counts as corrupt
		if err := f.CheckVersion(old); err != nil {
			return err
		}
	}
	if f.checksummed {
		return sealed.Write(f.Path, content, f.Mode)
	}
	return disk.Replace(f.Path, content, f.Mode)
}
