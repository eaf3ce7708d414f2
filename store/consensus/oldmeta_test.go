package consensus

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"

	"berth/internal/testkit/testutil"
)

// old makes the directory of a server of version 0.1.0: entries have no checksums, and the list of
// files, term and vote are in a database.
func old(t testing.TB) (dir string) { return oldWithFilesOf(t, 16<<10) }

func oldWithFilesOf(t testing.TB, size int) (dir string) {
	dir = t.TempDir()
	testutil.NoError(t, os.Mkdir(filepath.Join(dir, "wal"), 0o700))
	meta := new(metadb.BoltMetaDB)
	w, err := wal.Open(filepath.Join(dir, "wal"), wal.WithMetaStore(meta), wal.WithSegmentSize(size), wal.WithLogger(hclog.NewNullLogger()))
	testutil.NoError(t, err)
	testutil.NoError(t, w.SetUint64([]byte("CurrentTerm"), 3))
	testutil.NoError(t, w.Set([]byte("LastVoteCand"), []byte("n2")))
	testutil.NoError(t, w.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(servers("n1", "n2"))}))
	for i := uint64(2); i <= 100; i++ {
		testutil.NoError(t, w.StoreLog(&raft.Log{Index: i, Term: 1, Data: fmt.Appendf(nil, "%s %d", strings.Repeat("x", 300), i)}))
	}
	testutil.NoError(t, w.Close())
	testutil.NoError(t, meta.Close())
	return dir
}

func TestDisk_TakesOverAnOlderVersion(t *testing.T) {
	dir := old(t)
	var last string
	for range 2 {
		d := open(t, dir)
		got := contents(t, d)
		if !strings.HasPrefix(got, "term 3, voted for n2\n") || !strings.HasSuffix(got, " 100\n") || last != "" && got != last {
			t.Fatalf("something was lost: %.100s ... %.50s", got, got[max(0, len(got)-50):])
		}
		last = got
		testutil.Equal(t, d.missing(), Position{})
		testutil.NoError(t, d.Close())
	}
	if _, err := wal.Open(filepath.Join(dir, "wal"), wal.WithLogger(hclog.NewNullLogger())); err == nil {
		t.Error("the older version starts here, and would lose what is written from now on")
	}
	flipText(t, dir, " 50")
	d := open(t, dir) // entries without a checksum are believed; those around them are not touched
	defer d.Close()
	put(t, d, 101, 110, "entry")
	flipText(t, dir, "entry 105")
	var l raft.Log
	testutil.Equal(t, d.getLog(105, &l), errSum)
}

// Each start works or says what is damaged.
func TestDisk_OlderVersionWithAFlippedBit(t *testing.T) {
	whole := old(t)
	rnd := testutil.Rand(t)
	for range flips() {
		dir := t.TempDir()
		testutil.NoError(t, os.CopyFS(dir, os.DirFS(whole)))
		name := filepath.Join(dir, "wal", oldMeta)
		b, err := os.ReadFile(name)
		testutil.NoError(t, err)
		at := rnd.IntN(len(b))
		b[at] ^= 1 << rnd.IntN(8)
		testutil.NoError(t, os.WriteFile(name, b, 0o600))
		d, err := openStorage(options(t, dir))
		if err == nil {
			d.Close()
		} else if !strings.Contains(err.Error(), name) && !strings.Contains(err.Error(), "wal") {
			t.Errorf("byte %d: the error does not name the file: %v", at, err)
		}
		os.RemoveAll(dir)
	}
}

// The entries of an older version have no checksums of their own, but the log has one for each write. Only damage of the
// last write looks like one that a crash cut short.
func TestDisk_OlderLogWithAFlippedBit(t *testing.T) {
	whole := old(t)
	rnd := testutil.Rand(t)
	files, err := filepath.Glob(filepath.Join(whole, "wal", "*.wal"))
	testutil.NoError(t, err)
	copied := func() string {
		dir := t.TempDir()
		testutil.NoError(t, os.CopyFS(dir, os.DirFS(whole)))
		return dir
	}
	d := open(t, copied())
	want := contents(t, d)
	testutil.NoError(t, d.Close())
	but := want[:strings.LastIndex(strings.TrimSpace(want), "\n")+1] // without the last entry
	reported := 0
	for range flips() {
		dir := copied()
		name := filepath.Join(dir, "wal", filepath.Base(files[rnd.IntN(len(files))]))
		b, err := os.ReadFile(name)
		testutil.NoError(t, err)
		at := rnd.IntN(len(strings.TrimRight(string(b), "\x00")))
		b[at] ^= 1 << rnd.IntN(8)
		testutil.NoError(t, os.WriteFile(name, b, 0o600))
		o := options(t, dir)
		o.ID = "n3" // not in the list of servers
		d, err := openStorage(o)
		if err != nil {
			if !strings.Contains(err.Error(), "is damaged") {
				t.Errorf("the error does not help: %v", err)
			}
			reported++
			continue
		}
		if d.missing() != (Position{}) {
			reported++
		} else if got := contents(t, d); got != want && got != but {
			t.Errorf("byte %d of %s: silently lost or changed: %d of %d bytes", at, filepath.Base(name), len(got), len(want))
		}
		testutil.NoError(t, d.Close())
		os.RemoveAll(dir)
	}
	t.Logf("%d of %d times the damage was reported", reported, flips())
}

// newestFile reads the file of the log that was written last.
func newestFile(t testing.TB, dir string) (name string, b []byte) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "wal", "*.wal"))
	testutil.NoError(t, err)
	name = files[len(files)-1]
	b, err = os.ReadFile(name)
	testutil.NoError(t, err)
	return name, b
}

// A damaged entry at which the older version would have ended the log is reported too, and the loss can be accepted.
func TestDisk_OlderLogThatSeemsToEnd(t *testing.T) {
	t.Run("the kind of an entry", func(t *testing.T) {
		olderLogEndsAt95(t, damagedAt96(t, func(b []byte) { b[scanFrom] ^= 1 << 6 }))
	})
	t.Run("a mark that reads as the index of a full file", func(t *testing.T) {
		dir := damagedAt96(t, func(b []byte) {
			end, _ := (&scan{file: b}).write(0)
			b[end-8] ^= 1
		})
		if strconv.IntSize == 32 { // the library can take the mark's checksum for a negative length, and then opens nothing
			refused(t, dir, "is damaged", "berth recover")
			return
		}
		olderLogEndsAt95(t, dir)
	})
}

// damagedAt96 damages the first write of an older log's newest file, which is entry 96.
func damagedAt96(t *testing.T, damage func(file []byte)) (dir string) {
	dir = old(t)
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, peersFile), nil, 0o600)) // it is alone now
	name, b := newestFile(t, dir)
	damage(b)
	testutil.NoError(t, os.WriteFile(name, b, 0o600))
	return dir
}

func olderLogEndsAt95(t *testing.T, dir string) {
	refused(t, dir, "log entry 96", acceptLoss)
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, acceptLoss), nil, 0o600))
	for i := range uint64(2) {
		d := open(t, dir)
		last, err := d.LastIndex()
		testutil.NoError(t, err)
		testutil.Equal(t, last, 95+i)
		put(t, d, last+1, last+1, "entry")
		testutil.NoError(t, d.Close())
	}
}

// Most logs have one file. Damage at its start leaves no entry.
func TestDisk_OlderLogThatSeemsEmpty(t *testing.T) {
	dir := oldWithFilesOf(t, 64<<10)
	name, b := newestFile(t, dir)
	b[scanFrom] ^= 1 << 6
	testutil.NoError(t, os.WriteFile(name, b, 0o600))
	refused(t, dir, errGoesOn.Error())
}

// Damage of the mark that ends the last write but one hides two entries.
func TestDisk_OlderLogWithADamagedMark(t *testing.T) {
	whole := old(t)
	name, b := newestFile(t, whole)
	mark := 0
	for s := (scan{file: b, next: 96}); s.next < 100; {
		mark, _ = s.write(mark)
	}
	mark -= 8
	for bit := range 64 {
		dir := t.TempDir()
		testutil.NoError(t, os.CopyFS(dir, os.DirFS(whole)))
		damaged := slices.Clone(b)
		damaged[mark+bit/8] ^= 1 << (bit % 8)
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, "wal", filepath.Base(name)), damaged, 0o600))
		if d, err := openStorage(options(t, dir)); err == nil {
			if got, _ := d.LastIndex(); got != 100 && d.missing() == (Position{}) {
				t.Errorf("bit %d: the log ends at %d, and the server does not say so", bit, got)
			}
			testutil.NoError(t, d.Close())
		}
	}
}
