package record

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"berth/internal/datadir/format"
	"berth/internal/testkit/testutil"
)

func TestReadRecord_NewerFormatWithOtherTypes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "host-dns.json")
	testutil.NoError(t, os.WriteFile(path, []byte(`{"changes":{},"format_version":2}`), 0o600))
	if _, err := Read(path); !errors.Is(err, format.ErrNewer) {
		t.Errorf("got %v, want a newer format", err)
	}
}
