package clustercmd

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/store/archive"
)

func TestSnapshotFile_NewerIsNotCalledDamaged(t *testing.T) {
	for version, want := range map[uint64]string{1: "newer rows", 2: "newer version of berth"} {
		var b bytes.Buffer
		meta := archive.Meta{Version: version}
		testutil.NoError(t, archive.Write(&b, meta, strings.NewReader("x"), 1))
		path := filepath.Join(t.TempDir(), "backup.snap")
		testutil.NoError(t, os.WriteFile(path, b.Bytes(), 0o600))
		_, err := readSnapshotState(&snapshotFile{name: path}, func(io.Reader, int64) error {
			return errors.New("newer rows")
		})
		if err == nil || !strings.Contains(err.Error(), want) ||
			strings.Contains(err.Error(), "damaged") {
			t.Errorf("version %d: got %v, want %q", version, err, want)
		}
	}
}
