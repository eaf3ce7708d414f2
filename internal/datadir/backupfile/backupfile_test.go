package backupfile

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestList(t *testing.T) {
	const older, newer = "berth-a-b%2Fc-LWWRNKKL-20260102T030405Z.snap", "berth-z--20260103T030405Z.snap"
	dir := t.TempDir()
	for _, name := range []string{
		older, newer, older + ".bak", ".berth-z--partial", "before.snap", "berth-z--20261303T030405Z.snap",
	} {
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("abc"), 0o600))
	}
	testutil.NoError(t, os.Mkdir(filepath.Join(dir, "berth-z--20260104T030405Z.snap"), 0o700))
	files, err := List(dir)
	testutil.NoError(t, err)
	saved := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	testutil.Equal(t, files, []File{
		{SeriesOf("z", ""), filepath.Join(dir, newer), saved.AddDate(0, 0, 1), 3, metadata{}},
		{SeriesOf("a-b/c", "LWWRNKKLT535QFWP"), filepath.Join(dir, older), saved, 3, metadata{}},
	})
}

// Real servers wrote these directories while their clocks were moved.
func TestList_OrdersBackupsOfAWrongClock(t *testing.T) {
	for dir, want := range map[string][]int{
		"3d74164/wrong-clock/backups": {2026, 2126, 2026},
		"ac2bada/backups":             {2025, 2126, 2026},
	} {
		files, err := List("../testdata/" + dir)
		testutil.NoError(t, err)
		var years []int
		for _, f := range files {
			years = append(years, f.Time.Year())
		}
		testutil.Equal(t, years, want)
	}
}
