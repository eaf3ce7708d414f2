package fsm

import (
	"bufio"
	"bytes"
	"errors"
	"hash/crc32"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestRead_TellsNewerFromCorrupt(t *testing.T) {
	for _, tc := range []struct {
		version int
		flip    uint32
		want    string
	}{
		{version + 1, 0, "the snapshot was written by a newer version of berth: it has version 2"},
		{version, 0, "the snapshot was written by a newer version of berth: record type 99"},
		{version, 1, "not a valid snapshot: its checksum"},
	} {
		out := new(bytes.Buffer)
		w := recordWriter{buf: bufio.NewWriter(out), sum: crc32.New(castagnoli)}
		w.put([]byte(magic))
		w.row(recHeader, header{Version: tc.version})
		w.row(99, "row")
		w.row(recTrailer, trailer{1, w.sum.Sum32() ^ tc.flip})
		testutil.NoError(t, errors.Join(w.err, w.buf.Flush()))
		if _, err := Read(out, nil); !errors.Is(err, ErrBadSnapshot) || !strings.HasPrefix(err.Error(), tc.want) {
			t.Errorf("got %v, want %s", err, tc.want)
		}
	}
}
