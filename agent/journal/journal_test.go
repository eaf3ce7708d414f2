package journal

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"berth/internal/datadir/format"
	"berth/internal/testkit/testutil"
)

func openTest(t *testing.T, path string) *Journal {
	t.Helper()
	j, err := Open(path, true, slog.New(slog.DiscardHandler))
	testutil.NoError(t, err)
	return j
}

func content(j *Journal) string {
	var b strings.Builder
	j.Entries(func(k string, v []byte) { fmt.Fprintf(&b, "%s=%s ", k, v) })
	return strings.TrimSpace(b.String())
}

func TestJournal_Reopen_HasWhatWasCommitted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "x", "journal")
	j := openTest(t, path)
	testutil.NoError(t, j.Set("a", 1))
	testutil.NoError(t, j.Set("b", "zwei\n"))
	testutil.NoError(t, j.Set("a", 3))
	testutil.NoError(t, j.Commit())
	j.Remove("b")
	j.Remove("never there")
	testutil.NoError(t, j.Commit())
	testutil.NoError(t, j.Set("lost", 1)) // not committed: as if killed now
	testutil.Equal(t, content(openTest(t, path)), "a=3")
	st, err := os.Stat(path)
	testutil.NoError(t, err)
	testutil.Equal(t, st.Mode().Perm(), os.FileMode(0o600)) // it may hold tokens
}

func TestJournal_Replay_KeepsTheOrderOfChanges(t *testing.T) {
	for _, rewrite := range []bool{false, true} {
		path := filepath.Join(t.TempDir(), "journal")
		j := openTest(t, path)
		for _, key := range []string{"a", "c", "b", "a"} {
			j.rewrite = rewrite
			testutil.NoError(t, j.Set(key, 1))
			testutil.NoError(t, j.Commit())
		}
		var keys string
		openTest(t, path).Replay(func(key string, _ []byte) { keys += key })
		testutil.Equal(t, keys, "cba")
		testutil.Equal(t, content(j), "a=1 b=1 c=1")
	}
}

func TestJournal_Damage_IsSetAside(t *testing.T) {
	for _, tc := range []struct {
		name   string
		damage func([]byte) []byte
		want   string
		aside  int
	}{
		{"unfinished last record", func(b []byte) []byte { return b[:len(b)-5] }, "a=1 b=2", 0},
		{"flipped bit", func(b []byte) []byte { b[len(header)+14] ^= 1; return b }, "b=2 c=3", 1},
		{"zeros", func([]byte) []byte { return make([]byte, 100) }, "", 1},
		{"corrupt header", func(b []byte) []byte { return append([]byte("berth-journal !\n"), b[16:]...) }, "", 1},
		{"empty file", func([]byte) []byte { return nil }, "", 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "journal")
			j := openTest(t, path)
			for i, k := range []string{"a", "b", "c"} {
				testutil.NoError(t, j.Set(k, i+1))
			}
			testutil.NoError(t, j.Close())
			b, err := os.ReadFile(path)
			testutil.NoError(t, err)
			b = tc.damage(b)
			testutil.NoError(t, os.WriteFile(path, b, 0o600))
			j = openTest(t, path)
			testutil.Equal(t, content(j), tc.want)
			unchanged, err := os.ReadFile(path) // the disk may be full
			testutil.NoError(t, err)
			testutil.Equal(t, string(unchanged), string(b))
			testutil.NoError(t, j.Set("d", 4))
			testutil.NoError(t, j.Close())
			aside, err := filepath.Glob(path + ".corrupt-*")
			testutil.NoError(t, err)
			testutil.Equal(t, len(aside), tc.aside)
			testutil.Equal(t, content(openTest(t, path)), strings.TrimSpace(tc.want+" d=4"))
		})
	}
}

func TestJournal_FailedWrite_IsMadeGoodByTheNext(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	j := openTest(t, path)
	for n := range 2 { // the first one makes the file, the second one appends
		testutil.NoError(t, j.Set("a", n))
		testutil.NoError(t, j.Commit())
	}
	j.file.open.Close() // the disk fails
	testutil.NoError(t, j.Set("b", 2))
	if err := j.Commit(); err == nil || !strings.Contains(err.Error(), path) {
		t.Fatalf("commit to a failing disk: %v", err)
	}
	if !j.Pending() {
		t.Fatal("nothing pending after a failed write")
	}
	testutil.NoError(t, j.Set("c", 3))
	testutil.NoError(t, j.Commit())
	testutil.Equal(t, content(openTest(t, path)), "a=1 b=2 c=3")
}

func TestJournal_Compaction_BoundsTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	j := openTest(t, path)
	for i := range 4000 {
		testutil.NoError(t, j.Set(fmt.Sprint("k", i%10), strings.Repeat("x", 1000)))
		if i%50 == 0 {
			testutil.NoError(t, j.Commit())
		}
	}
	testutil.NoError(t, j.Close())
	st, err := os.Stat(path)
	testutil.NoError(t, err)
	if st.Size() > 2*compactBytes {
		t.Fatalf("journal with 10 records has %d bytes", st.Size())
	}
	n := 0
	openTest(t, path).Entries(func(string, []byte) { n++ })
	testutil.Equal(t, n, 10)
}

func TestJournal_Commit_Concurrent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	j := openTest(t, path)
	var wg sync.WaitGroup
	for w := range 16 {
		wg.Go(func() {
			for i := range 50 {
				if err := j.Set(fmt.Sprintf("%d-%d", w, i), i); err != nil {
					t.Error(err)
				}
				if err := j.Commit(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	n := 0
	openTest(t, path).Entries(func(string, []byte) { n++ }) // not closed before: killed
	testutil.Equal(t, n, 800)
}

// Any file but one of a newer format can be opened, and opening it twice gives the same entries.
func FuzzJournal_Open(f *testing.F) {
	f.Add([]byte(header))
	f.Add([]byte("berth-journal 2\n"))
	line, err := encodeLine("service:web", []byte(`{"Name":"web"}`))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(append([]byte(header), line...))
	f.Add(append([]byte(header), line[:20]...))
	f.Add([]byte(header + "00000000 {}\n\n\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		path := filepath.Join(t.TempDir(), "journal")
		testutil.NoError(t, os.WriteFile(path, data, 0o600))
		first, err := Open(path, true, testutil.Logger(t))
		if errors.Is(err, format.ErrNewer) {
			return
		}
		testutil.NoError(t, err)
		got := content(first)
		testutil.NoError(t, first.Close())
		again := openTest(t, path)
		testutil.Equal(t, content(again), got)
		testutil.NoError(t, again.Close())
		aside, err := filepath.Glob(path + ".corrupt-*")
		testutil.NoError(t, err)
		if len(aside) > 1 {
			t.Fatal("a repaired journal was found damaged again")
		}
	})
}
