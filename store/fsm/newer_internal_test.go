package fsm

import (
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
		out := bytes.NewBufferString(magic)
		w := recordWriter{w: out}
		testutil.NoError(t, w.write(recHeader, header{Version: tc.version}))
		testutil.NoError(t, w.write(99, "row"))
		testutil.NoError(t, w.write(recTrailer, trailer{1, crc32.Checksum(out.Bytes(), castagnoli) ^ tc.flip}))
		if _, err := Read(out, nil); !errors.Is(err, ErrBadSnapshot) || !strings.HasPrefix(err.Error(), tc.want) {
			t.Errorf("got %v, want %s", err, tc.want)
		}
	}
}
