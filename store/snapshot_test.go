package store_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store"
	"berth/store/archive"
	"berth/store/fsm"
	"berth/store/state"
)

// archiveOf is an archive of a state; its sums are right.
func archiveOf(t testing.TB, index uint64, st []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	testutil.NoError(t, archive.Write(&out, archive.Meta{Version: 1, Index: index}, bytes.NewReader(st), int64(len(st))))
	return out.Bytes()
}

// stateOf is a state with one key, as the state machine writes it.
func stateOf(t testing.TB, index uint64) []byte {
	t.Helper()
	l := state.NewLoader(nil)
	testutil.NoError(t, l.Add(state.Record{KV: &berth.KVEntry{Key: "restored", Value: []byte("old"), CreateIndex: index, ModifyIndex: index}}))
	var out bytes.Buffer
	testutil.NoError(t, fsm.Write(&out, l.Done(index).Read()))
	return out.Bytes()
}

func wantKey(t testing.TB, s *store.Store, key string) (meta berth.QueryMeta) {
	t.Helper()
	testutil.Eventually(t, 5*time.Second, time.Millisecond, func() error {
		e, m, err := s.KVGet(context.Background(), key, berth.QueryOptions{})
		if err != nil || e == nil {
			return fmt.Errorf("key %q is not there: %v", key, err)
		}
		meta = m
		return nil
	})
	return meta
}

// refuse checks that a restore fails as the client's fault, with want in the text, and that the state does not change.
func refuse(t testing.TB, s *store.Store, what string, snap []byte, want string) {
	t.Helper()
	var invalid *berth.InvalidError
	if err := s.SnapshotRestore(context.Background(), bytes.NewReader(snap)); !errors.As(err, &invalid) || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got %v, want %q", what, err, want)
	}
	wantKey(t, s, "mine")
}

func TestSnapshotRestore_IndexIsTheStatesOwn(t *testing.T) {
	dir := t.TempDir()
	s, stop := run(t, serverConfig(t, dir))
	waitLeader(t, s)
	testutil.NoError(t, put(s, "mine"))
	refuse(t, s, "an index in meta.json that the state does not have", archiveOf(t, math.MaxUint64-1, stateOf(t, 9)), "meta.json has the index")
	refuse(t, s, "an index that leaves no room", archiveOf(t, math.MaxUint64-1, stateOf(t, math.MaxUint64-1)), "no cluster gets that far")
	testutil.NoError(t, put(s, "after"))

	const high = state.MaxIndex - 1000
	testutil.NoError(t, s.SnapshotRestore(context.Background(), bytes.NewReader(archiveOf(t, high, stateOf(t, high)))))
	meta := wantKey(t, s, "restored")
	testutil.Equal(t, meta.Index, uint64(high))
	woken := make(chan berth.QueryMeta, 1)
	go func() {
		_, m, _ := s.KVGet(context.Background(), "restored", berth.QueryOptions{MinIndex: meta.Index})
		woken <- m
	}()
	testutil.NoError(t, put(s, "more"))
	testutil.NoError(t, put(s, "restored"))
	select {
	case m := <-woken:
		if m.Index <= high {
			t.Errorf("index %d after %d", m.Index, uint64(high))
		}
	case <-time.After(5 * time.Second):
		t.Error("a blocking read sleeps through a write after the restore")
	}
	stop()
	s, _ = run(t, serverConfig(t, dir))
	waitLeader(t, s)
	testutil.NoError(t, put(s, "again"))
	wantKey(t, s, "more")
}

func TestSnapshotRestore_RefusesOtherMembers(t *testing.T) {
	s, _ := run(t, serverConfig(t, ""))
	waitLeader(t, s)
	testutil.NoError(t, put(s, "mine"))
	st := stateOf(t, 9)
	meta := []byte(`{"Version":1,"Index":9}`)
	sums := fmt.Appendf(nil, "%x  meta.json\n%x  state.bin\n", sha256.Sum256(meta), sha256.Sum256(st))
	file := func(name string, text []byte) tar.Header {
		return tar.Header{Name: name, Mode: 0o600, Size: int64(len(text)), Typeflag: tar.TypeReg}
	}
	pack := func(tail []byte, members ...any) []byte {
		var out bytes.Buffer
		z := gzip.NewWriter(&out)
		w := tar.NewWriter(z)
		for i := 0; i < len(members); i += 2 {
			h := members[i].(tar.Header)
			testutil.NoError(t, w.WriteHeader(&h))
			_, err := w.Write(members[i+1].([]byte))
			testutil.NoError(t, err)
		}
		testutil.NoError(t, w.Close())
		_, err := z.Write(tail)
		testutil.NoError(t, err)
		testutil.NoError(t, z.Close())
		return out.Bytes()
	}
	m, b, c := file("meta.json", meta), file("state.bin", st), file("SHA256SUMS", sums)
	link := tar.Header{Name: "state.bin", Linkname: "/etc/passwd", Typeflag: tar.TypeSymlink}
	big := bytes.Repeat([]byte(" "), 2<<20)
	for _, x := range []struct {
		what, want string
		snap       []byte
	}{
		{"an extra member", `unexpected file "../../x"`, pack(nil, m, meta, b, st, c, sums, file("../../x", nil), []byte{})},
		{"a member twice", "it has state.bin twice", pack(nil, m, meta, b, st, b, st, c, sums)},
		{"a member less", "state.bin is missing", pack(nil, m, meta, c, sums)},
		{"no sums", "meta.json is missing or does not match", pack(nil, m, meta, b, st)},
		{"a link", "state.bin is not a plain file", pack(nil, m, meta, link, []byte{}, c, sums)},
		{"a large meta.json", "meta.json has 2097152 bytes", pack(nil, file("meta.json", big), big, b, st, c, sums)},
		{"something behind the end", "after its end", pack([]byte("x"), m, meta, b, st, c, sums)},
	} {
		refuse(t, s, x.what, x.snap, x.want)
	}
	testutil.NoError(t, s.SnapshotRestore(context.Background(), bytes.NewReader(pack(make([]byte, 8<<10), m, meta, b, st, c, sums))))
	wantKey(t, s, "restored")
}

// zeros is a gzip bomb: an archive whose state begins like one and goes on for ever. The second result counts what was taken of it.
func zeros(t testing.TB, begin []byte, size int64) (io.Reader, *endless) {
	r, w := io.Pipe()
	t.Cleanup(func() { r.Close() })
	taken := new(endless)
	go func() {
		_ = w.CloseWithError(archive.Write(w, archive.Meta{Version: 1, Index: 9}, io.LimitReader(io.MultiReader(bytes.NewReader(begin), taken), size), size))
	}()
	return r, taken
}

type endless struct{ atomic.Int64 }

func (e *endless) Read(p []byte) (int, error) {
	clear(p)
	e.Add(int64(len(p)))
	return len(p), nil
}

func TestSnapshotRestore_RubbishEndsAtItsFirstBytes(t *testing.T) {
	dir := t.TempDir()
	s, _ := run(t, serverConfig(t, dir))
	waitLeader(t, s)
	testutil.NoError(t, put(s, "mine"))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for _, begin := range []string{"", "berthsnp", "berthsnp\x01\xff\xff\xff\xff\x0f"} {
		bomb, taken := zeros(t, []byte(begin), 1<<30)
		err := s.SnapshotRestore(context.Background(), bomb)
		if n := taken.Load(); n > 64<<20 {
			t.Errorf("%q: it read %d MiB", begin, n>>20)
		}
		if err == nil || !strings.Contains(err.Error(), "not a valid snapshot") {
			t.Errorf("%q: %v", begin, err)
		}
	}
	runtime.ReadMemStats(&after)
	if grew := after.TotalAlloc - before.TotalAlloc; grew > 64<<20 {
		t.Errorf("it took %d MiB of memory", grew>>20)
	}
	tooLarge, _ := zeros(t, nil, 1<<60)
	if err := s.SnapshotRestore(context.Background(), tooLarge); err == nil || !strings.Contains(err.Error(), "free some space") {
		t.Errorf("more than the disk has: %v", err)
	}
	left, err := os.ReadDir(dir)
	testutil.NoError(t, err)
	for _, f := range left {
		if strings.HasPrefix(f.Name(), "scratch-") {
			t.Errorf("%s was left", f.Name())
		}
	}
	wantKey(t, s, "mine")
}

// A snapshot is of one moment also while large writes are being applied.
func TestSnapshotSave_WhileWritesComeIn(t *testing.T) {
	testutil.Long(t)
	s, _ := run(t, serverConfig(t, ""))
	waitLeader(t, s)
	ctx := context.Background()
	var wg sync.WaitGroup
	var over atomic.Bool
	for w := range 2 {
		wg.Go(func() {
			for i := 0; !over.Load(); i++ {
				var ops []berth.CatalogOp
				for n := range 1500 {
					ops = append(ops, berth.CatalogOp{Register: &berth.Registration{Node: fmt.Sprint("w", w, "-", n), Address: fmt.Sprint("10.0.0.", i%250)}})
				}
				if _, err := s.Write(ctx, ops); err != nil {
					t.Errorf("write: %v", err)
					return
				}
			}
		})
	}
	defer wg.Wait()
	defer over.Store(true)
	for range 30 {
		var snap bytes.Buffer
		testutil.NoError(t, s.SnapshotSave(ctx, &snap))
		_, err := archive.Read(&snap, func(r io.Reader, _ int64) error {
			index, newest, err := fsm.Check(r, time.Now())
			if newest != index {
				t.Errorf("a row is of index %d, the state of %d", newest, index)
			}
			return err
		})
		testutil.NoError(t, err)
	}
}
