package sealed

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"berth/internal/datadir/format"
	"berth/internal/testkit/testutil"
)

func TestNewerChecksums_AreNeitherIgnoredNorReplaced(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	files := map[string]string{path: "content", path + Suffix: "berth-sum 2\nsha256 ab\n"}
	for name, text := range files {
		testutil.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	if _, err := Read(path, testutil.Logger(t)); !errors.Is(err, format.ErrNewer) {
		t.Errorf("got %v, want a newer format", err)
	}
	if err := Write(path, []byte("other"), 0o600); !errors.Is(err, format.ErrNewer) {
		t.Errorf("got %v, want a newer format", err)
	}
	for name, text := range files {
		got, _ := os.ReadFile(name)
		testutil.Equal(t, string(got), text)
	}
}
