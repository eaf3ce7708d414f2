package consensus

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"berth/internal/testkit/testutil"
)

func options(t testing.TB, dir string) Options {
	return Options{
		Dir: dir, ID: "n1", Settings: Settings{SegmentBytes: 1 << 20}, Logger: slog.New(slog.DiscardHandler),
		Fatal: func(err error) { t.Errorf("fatal: %v", err) },
	}
}

func open(t testing.TB, dir string) *storage {
	t.Helper()
	d, err := openStorage(options(t, dir))
	testutil.NoError(t, err)
	return d
}

// put appends entries whose text tells their index.
func put(t testing.TB, d *storage, from, to uint64, text string) {
	t.Helper()
	for i := from; i <= to; i++ {
		testutil.NoError(t, d.StoreLogs([]*raft.Log{{Index: i, Term: 1, Data: fmt.Appendf(nil, "%s %d", text, i), AppendedAt: time.Now()}}))
	}
}

func servers(ids ...string) (c raft.Configuration) {
	for _, id := range ids {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id + ":8300"), Suffrage: raft.Voter})
	}
	return c
}

// snapshot makes one up to index, of a state that is text.
func snapshot(t testing.TB, d *storage, index, term uint64, c raft.Configuration, text string) {
	t.Helper()
	_, trans := raft.NewInmemTransport("")
	sink, err := d.snaps.Create(1, index, term, c, 1, trans)
	testutil.NoError(t, err)
	_, err = io.WriteString(sink, text)
	testutil.NoError(t, err)
	testutil.NoError(t, sink.Close())
}

// The next leader removes the last entries of a server if they were never committed. The server
// must then be able to read its log after every restart.
func TestDisk_OpensAfterItsEndWasTakenBack(t *testing.T) {
	dir := t.TempDir()
	d := open(t, dir)
	put(t, d, 1, 20, "old")
	for round := range 3 {
		testutil.NoError(t, d.DeleteRange(11, 20))
		testutil.NoError(t, d.Close())
		d = open(t, dir)
		if last, err := d.LastIndex(); err != nil || last != 10 {
			t.Fatalf("round %d: the log ends at %d, want 10: %v", round, last, err)
		}
		if err := d.GetLog(11, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("round %d: an entry that was taken back is still read: %v", round, err)
		}
		put(t, d, 11, 20, "new")
		testutil.NoError(t, d.Close())
		d = open(t, dir)
		for i := uint64(1); i <= 20; i++ {
			want, l := fmt.Sprintf("old %d", i), new(raft.Log)
			if i > 10 {
				want = fmt.Sprintf("new %d", i)
			}
			testutil.NoError(t, d.GetLog(i, l))
			testutil.Equal(t, string(l.Data), want)
		}
	}
	snapshot(t, d, 10, 1, servers("n1"), "state")
	testutil.NoError(t, d.DeleteRange(1, 5)) // a snapshot makes the beginning superfluous
	testutil.NoError(t, d.Close())
	d = open(t, dir)
	defer d.Close()
	first, err := d.FirstIndex()
	testutil.NoError(t, err)
	testutil.Equal(t, first, uint64(6))
}

// Releases up to 0.6.0 cut a file without writing its index.
func TestDisk_OpensACutFileWithoutAnIndex(t *testing.T) {
	dir := t.TempDir()
	d := open(t, dir)
	put(t, d, 1, 20, "old")
	testutil.NoError(t, errors.Join(d.truncated(11), d.w.Close(), d.rotate(&segments{last: 10}), d.Close()))
	d = open(t, dir)
	defer d.Close()
	f, _ := d.rec.now()
	testutil.Equal(t, f.Log.Segments[0].IndexStart, uint64(0))
	wantError(t, d.GetLog(11, new(raft.Log)), raft.ErrLogNotFound)
	put(t, d, 11, 11, "new")
	var got raft.Log
	for i, want := range map[uint64]string{1: "old 1", 10: "old 10", 11: "new 11"} {
		testutil.NoError(t, d.GetLog(i, &got))
		testutil.Equal(t, string(got.Data), want)
	}
}

// The library refuses all writes once it has failed to begin the next file, as on a full disk.
func TestDisk_RecoversAfterAFailedWrite(t *testing.T) {
	d := open(t, t.TempDir())
	defer d.Close()
	testutil.NoError(t, d.SetUint64([]byte("CurrentTerm"), 7))
	obstacle := d.path("wal", segment.FileName(types.SegmentInfo{BaseIndex: 2, ID: 1}))
	testutil.NoError(t, os.Mkdir(obstacle, 0o700))
	large := strings.Repeat("x", d.opt.SegmentBytes)
	put(t, d, 1, 1, large)
	wantError(t, d.StoreLog(&raft.Log{Index: 2, Term: 1}), wal.ErrSealed)
	testutil.NoError(t, os.Remove(obstacle))
	if d.w.StoreLog(&raft.Log{Index: 2, Term: 1}) == nil {
		t.Fatal("the library has recovered by itself: reopen may no longer be needed")
	}
	put(t, d, 2, 2, "two")
	var got raft.Log
	for i, want := range []string{large + " 1", "two 2"} {
		testutil.NoError(t, d.GetLog(uint64(i+1), &got))
		testutil.Equal(t, string(got.Data), want)
	}
	term, err := d.GetUint64([]byte("CurrentTerm"))
	testutil.NoError(t, err)
	testutil.Equal(t, term, uint64(7))
}

// raft ends the process when a term cannot be written. So it waits for the disk instead, and can still
// be ended.
func TestDisk_WaitsToKeepATerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &votes{log: slog.New(slog.DiscardHandler), ending: make(chan struct{})}
		var full atomic.Bool
		full.Store(true)
		set := func() error {
			if full.Load() {
				return syscall.ENOSPC
			}
			return nil
		}
		kept := make(chan error, 1)
		go func() { kept <- d.keep(set) }()
		time.Sleep(time.Minute)
		synctest.Wait()
		if len(kept) > 0 {
			t.Fatal("a term was taken for kept while the disk was full")
		}
		full.Store(false)
		testutil.NoError(t, <-kept)

		full.Store(true)
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			kept <- d.keep(set)
		}()
		time.Sleep(time.Minute)
		d.end()
		<-ended
		if len(kept) > 0 {
			t.Error("a term was taken for kept because raft ended")
		}
	})
}

// refused opens the damaged directory of a server without others. The error must contain the given texts.
func refused(t testing.TB, dir string, names ...string) {
	t.Helper()
	d, err := openStorage(options(t, dir))
	if err == nil {
		d.Close()
		t.Fatal("the damage was not noticed")
	}
	for _, n := range append(names, "put back a copy") {
		if !strings.Contains(err.Error(), n) {
			t.Errorf("the error does not name %q: %v", n, err)
		}
	}
}

func TestDisk_RefusesMissingFiles(t *testing.T) {
	for _, gone := range []string{"wal/*.wal", "record"} {
		dir := t.TempDir()
		d := open(t, dir)
		put(t, d, 1, 5, "entry")
		testutil.NoError(t, d.Close())
		names, err := filepath.Glob(filepath.Join(dir, gone))
		testutil.NoError(t, err)
		for _, n := range names {
			testutil.NoError(t, os.Remove(n))
		}
		refused(t, dir, dir)
	}
}

// A server that ends right after the write that fills a file of the log goes on with the next file.
func TestDisk_GoesOnAfterAFullFile(t *testing.T) {
	dir := t.TempDir()
	o := options(t, dir)
	o.SegmentBytes = 16 << 10
	for i := range uint64(100) {
		d, err := openStorage(o)
		testutil.NoError(t, err)
		put(t, d, i+1, i+1, strings.Repeat("x", 3000))
		testutil.NoError(t, d.Close())
	}
	d := open(t, dir)
	defer d.Close()
	var l raft.Log
	for i := range uint64(100) {
		testutil.NoError(t, d.GetLog(i+1, &l))
	}
}

// On a full disk the next file of the log is created, but has no space.
func TestDisk_OpensWithAnEmptyNextFile(t *testing.T) {
	dir := t.TempDir()
	o := options(t, dir)
	o.SegmentBytes = 16 << 10
	var files []string
	last := uint64(0)
	for len(files) < 2 {
		d, err := openStorage(o) // makes the next file when the one before is full
		testutil.NoError(t, err)
		files, _ = filepath.Glob(filepath.Join(dir, "wal", "*.wal"))
		if len(files) < 2 {
			last++
			put(t, d, last, last, strings.Repeat("x", 3000))
		}
		testutil.NoError(t, d.Close())
	}
	testutil.NoError(t, os.Truncate(files[1], 0))
	d := open(t, dir)
	put(t, d, last+1, last+2, "after")
	testutil.NoError(t, d.Close())
	d = open(t, dir)
	testutil.NoError(t, d.Close())
}

// A server that is alone and has lost its node ID would never have a leader.
func TestDisk_RefusesAnotherNodeID(t *testing.T) {
	for _, c := range []raft.Configuration{servers("n1"), servers("n1", "n2", "n3")} {
		dir, want := lived(t, c)
		o := options(t, dir)
		o.ID = "n9"
		d, err := openStorage(o)
		if len(c.Servers) == 1 {
			if err == nil || !strings.Contains(err.Error(), "-node-id n1") {
				t.Errorf("the error does not name the ID: %v", err)
			}
			d = open(t, dir)
		}
		testutil.Equal(t, contents(t, d), want)
		testutil.NoError(t, d.Close())
	}
}

// A server that is alone goes on with what is left of its log when its operator says so.
func TestDisk_LossIsAcceptedByAFile(t *testing.T) {
	t.Run("in the newest file", func(t *testing.T) { acceptsLoss(t, "") })
	t.Run("in a full file", func(t *testing.T) { acceptsLoss(t, strings.Repeat("x", 1<<20)) })
}

func acceptsLoss(t *testing.T, filler string) {
	dir := t.TempDir()
	d := open(t, dir)
	put(t, d, 1, 20, "entry")
	put(t, d, 21, 22, filler)
	testutil.NoError(t, d.Close())
	flipText(t, dir, "entry 12")
	refused(t, dir, "log entry 12", filepath.Join(dir, acceptLoss))
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, acceptLoss), nil, 0o600))
	d = open(t, dir)
	last, err := d.LastIndex()
	testutil.NoError(t, err)
	testutil.Equal(t, last, uint64(11))
	put(t, d, 12, 15, "again")
	testutil.NoError(t, d.Close())
	d = open(t, dir) // once is enough
	testutil.NoError(t, d.Close())
	if _, err := os.Stat(filepath.Join(dir, acceptLoss)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the file is still there: %v", err)
	}
}

// A lost snapshot can be accepted when there is an older one. When nothing would be left, that is not offered.
func TestDisk_LossOfASnapshot(t *testing.T) {
	for _, left := range []int{1, 0} {
		dir, _ := lived(t, servers("n1"))
		d := open(t, dir)
		testutil.NoError(t, d.DeleteRange(91, 140))
		testutil.NoError(t, d.Close())
		names, err := filepath.Glob(filepath.Join(dir, "snapshots", "1-1*"))
		testutil.NoError(t, err)
		for _, n := range names[left:] {
			testutil.NoError(t, os.RemoveAll(n))
		}
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, acceptLoss), nil, 0o600))
		if left == 0 {
			refused(t, dir, filepath.Join(dir, "snapshots"))
			continue
		}
		d = open(t, dir)
		if got := contents(t, d); !strings.HasSuffix(got, " 100\n") {
			t.Errorf("got %.50s ... %.20s", got, got[max(0, len(got)-20):])
		}
		testutil.NoError(t, d.Close())
	}
}

// flipText flips a bit of a text in the log.
func flipText(t testing.TB, dir, text string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "wal", "*.wal"))
	testutil.NoError(t, err)
	for _, n := range names {
		b, err := os.ReadFile(n)
		testutil.NoError(t, err)
		if at := strings.Index(string(b), text); at >= 0 {
			b[at] ^= 1
			testutil.NoError(t, os.WriteFile(n, b, 0o600))
			return
		}
	}
	t.Fatalf("%q is not in the log", text)
}

// A new server gets many entries at once. Whether others can fill it follows from the newest list of servers.
func TestDisk_TheNewestConfigurationCounts(t *testing.T) {
	d := open(t, t.TempDir())
	defer d.Close()
	list := func(i uint64, ids ...string) *raft.Log {
		return &raft.Log{Index: i, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(servers(ids...))}
	}
	testutil.NoError(t, d.StoreLogs([]*raft.Log{list(1, "n1"), list(2, "n1", "n2"), list(3, "n1", "n2", "n3")}))
	f, _ := d.rec.now()
	testutil.Equal(t, f.Others, 2)
}

// Corruption early in a segment hides all later entries, so the log seems to end before the snapshot.
func TestDisk_CorruptionBeforeTheSnapshot(t *testing.T) {
	for _, compacted := range []bool{false, true} {
		for _, c := range []raft.Configuration{servers("n1"), servers("n1", "n2", "n3")} {
			dir := t.TempDir()
			d := open(t, dir)
			testutil.NoError(t, d.complete())
			put(t, d, 1, 40, "entry")
			snapshot(t, d, 40, 1, c, "state")
			put(t, d, 41, 50, "entry")
			if compacted {
				testutil.NoError(t, d.DeleteRange(1, 30))
			}
			testutil.NoError(t, d.Close())
			names, _ := filepath.Glob(filepath.Join(dir, "wal", "*.wal"))
			b, err := os.ReadFile(names[0])
			testutil.NoError(t, err)
			at := strings.Index(string(b), "entry 10")
			clear(b[at : at+200])
			testutil.NoError(t, os.WriteFile(names[0], b, 0o600))

			want := Position{1, 50}
			if len(c.Servers) == 1 {
				refused(t, dir, "log entry 41", acceptLoss)
				testutil.NoError(t, os.WriteFile(filepath.Join(dir, acceptLoss), nil, 0o600))
				want = Position{}
			}
			d = open(t, dir)
			testutil.Equal(t, d.missing(), want)
			last, err := d.LastIndex()
			testutil.NoError(t, err)
			testutil.Equal(t, last, uint64(0))
			put(t, d, 41, 42, "again")
			testutil.NoError(t, d.Close())
		}
	}
}
