//go:build hosts

package lab

import (
	"os"
	"path/filepath"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestTail_GivesEachLineOnceAndWhole(t *testing.T) {
	tail, file := Tail{}, filepath.Join(t.TempDir(), "log")
	testutil.Equal(t, len(tail.NewLines(file)), 0)
	testutil.NoError(t, os.WriteFile(file, []byte("one\ntw"), 0o644))
	testutil.Equal(t, tail.NewLines(file), []string{"one\n"})
	testutil.NoError(t, os.WriteFile(file, []byte("one\ntwo\nthree\n"), 0o644))
	testutil.Equal(t, tail.NewLines(file), []string{"two\n", "three\n"})
}
