package journal

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"berth/internal/datadir/format"
	"berth/internal/testkit/testutil"
)

func TestOpen_NewerFormatIsRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	testutil.NoError(t, os.WriteFile(path, []byte("berth-journal 2\nrecords\n"), 0o600))
	if _, err := Open(path, true, testutil.Logger(t)); !errors.Is(err, format.ErrNewer) {
		t.Errorf("got %v, want a newer format", err)
	}
}
