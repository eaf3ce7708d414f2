package replica_test

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"berth"
	"berth/internal/datadir/sealed"
	"berth/internal/testkit/testutil"
	"berth/store/replica"
)

func TestOpen_NamesANewerFormat(t *testing.T) {
	for content, want := range map[string]string{
		"berthrep2\nrows":  "newer version of berth (format 2,",
		"berthrep10\nrows": "newer version of berth (format 10,",
		"berthrep1\n":      "cut short",
		"something else":   "format is not recognized",
	} {
		file := filepath.Join(t.TempDir(), "replica")
		testutil.NoError(t, sealed.Write(file, []byte(content), 0o600))
		var log strings.Builder
		r := replica.Open(file, func([]berth.Change) {}, slog.New(slog.NewTextHandler(&log, nil)))
		if r.Synced() || !strings.Contains(log.String(), want) {
			t.Errorf("%q: synced: %v, log %q; want %q", content, r.Synced(), log.String(), want)
		}
	}
}
