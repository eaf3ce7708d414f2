package clustercmd

import (
	"bytes"
	"io"
	"os"
)

// snapshotFile can be read several times, even if it is a pipe, as in `berth snapshot inspect <(gpg -d FILE)`.
type snapshotFile struct {
	name  string
	piped *bytes.Buffer // what the first pass has read of a pipe; it has secrets, and so stays off the disk
}

func (s *snapshotFile) open() (io.ReadCloser, error) {
	if s.piped != nil {
		return io.NopCloser(bytes.NewReader(s.piped.Bytes())), nil
	}
	f, err := os.Open(s.name)
	if err != nil {
		return nil, err
	}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		return f, nil
	}
	s.piped = new(bytes.Buffer)
	return struct {
		io.Reader
		io.Closer
	}{io.TeeReader(f, s.piped), f}, nil
}
