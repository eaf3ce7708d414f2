package consensus

import (
	"encoding/binary"
	"testing"

	"berth/internal/testkit/testutil"

	"github.com/hashicorp/raft-wal/segment"
)

// Corruption can set the top bit of a length, which a 32-bit int takes for the sign.
func TestWordSize_PairWithACorruptLength(t *testing.T) {
	c := &caching{disk: make([]byte, 256)}
	p := pair{f: c, room: 128}
	testutil.NoError(t, p.store([]byte("vote"), true))
	testutil.NoError(t, c.Sync()) // the second copy
	c.disk[7] |= 0x80
	p = pair{f: c, room: 128}
	got, _, err := p.load()
	testutil.NoError(t, err)
	testutil.Equal(t, string(got), "vote")
}

func TestWordSize_ScanWithACorruptLength(t *testing.T) {
	for _, kind := range []byte{segment.FrameEntry, segment.FrameIndex} {
		s := scan{file: make([]byte, 128)}
		s.file[scanFrom] = kind
		binary.LittleEndian.PutUint32(s.file[scanFrom+4:], 1<<31)
		if end, whole := s.write(0); end != 0 || whole {
			t.Errorf("frame of kind %d: got the end %d, whole %v; want no write", kind, end, whole)
		}
	}
}
