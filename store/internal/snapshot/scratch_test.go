package snapshot

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"runtime"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/archive"
	"berth/store/fsm"
	"berth/store/state"
)

// A small archive of a large state must not take the host's memory, though nothing else is wrong with it.
func TestUnpack_LeavesMemory(t *testing.T) {
	l, value := state.NewLoader(nil), make([]byte, 512<<10)
	for i := range 400 {
		testutil.NoError(t, l.Add(state.Record{KV: &berth.KVEntry{Key: fmt.Sprint(i), Value: value, CreateIndex: 1, ModifyIndex: 1}}))
	}
	var st, snap bytes.Buffer
	z := gzip.NewWriter(&st) // 200 MB
	testutil.NoError(t, fsm.Write(z, l.Done(1).Read()))
	testutil.NoError(t, z.Close())
	size := int64(0)
	for pass := range 2 {
		plain, err := gzip.NewReader(bytes.NewReader(st.Bytes()))
		testutil.NoError(t, err)
		if pass == 0 {
			size, err = io.Copy(io.Discard, plain)
		} else {
			err = archive.Write(&snap, archive.Meta{Index: 1}, plain, size)
		}
		testutil.NoError(t, err)
	}
	f, err := newScratch(t.TempDir())
	testutil.NoError(t, err)
	defer f.Close()
	runtime.GC()
	if _, err = unpack(bytes.NewReader(snap.Bytes()), f, 120<<20); !errors.Is(err, errNoRoom) {
		t.Fatalf("%d kB that become %d MB: %v", snap.Len()>>10, size>>20, err)
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	t.Logf("%d kB for %d MB: %v; the heap has %d MB", snap.Len()>>10, size>>20, err, m.HeapSys>>20)
	if m.HeapSys > 200<<20 {
		t.Errorf("the heap has grown to %d MB", m.HeapSys>>20)
	}
}

func TestScratch_LeavesHalfOfTheDisk(t *testing.T) {
	f, err := newScratch(t.TempDir())
	testutil.NoError(t, err)
	defer f.Close()
	f.room = 10
	_, err = f.Write(bytes.Repeat([]byte("x"), 8))
	testutil.NoError(t, err)
	if _, err := f.Write([]byte("xxx")); !errors.Is(err, errNoRoom) {
		t.Errorf("got %v", err)
	}
}
