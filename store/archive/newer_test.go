package archive

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"berth/internal/datadir/format"
	"berth/internal/testkit/testutil"
)

func TestRead_TellsNewerFromCorrupt(t *testing.T) {
	var b bytes.Buffer
	meta := map[string]any{"Version": 2, "Index": "of another type"}
	testutil.NoError(t, Write(&b, meta, strings.NewReader("x"), 1))
	read := func() error {
		_, err := Read(bytes.NewReader(b.Bytes()), func(io.Reader, int64) error { return nil })
		return err
	}
	if err := read(); !errors.Is(err, format.ErrNewer) {
		t.Errorf("got %v, want a newer format", err)
	}
	b.Bytes()[b.Len()-5] ^= 1 // in gzip's checksum
	if err := read(); err == nil || errors.Is(err, format.ErrNewer) {
		t.Errorf("got %v, want corruption", err)
	}
}
