package snapshot

import (
	"bytes"
	"io"
	"os"
	"testing"
	"time"

	"berth/internal/dropin/consulsnap"
	"berth/internal/testkit/testutil"
	"berth/store/archive"
	"berth/store/fsm"
	"berth/store/state"
)

// What the conversion accepts must load on every server.
func FuzzConsulSnapshot(f *testing.F) {
	file, err := os.ReadFile("../../../internal/dropin/consulsnap/testdata/mesh.snap")
	testutil.NoError(f, err)
	var whole []byte
	_, err = archive.Read(bytes.NewReader(file), func(r io.Reader, _ int64) (err error) {
		whole, err = io.ReadAll(r)
		return err
	})
	testutil.NoError(f, err)
	const header = "\x81\xa9LastIndex\x7f"
	records := bytes.NewBuffer(whole[len(header):])
	small := []byte(header)
	_, err = consulsnap.Inspect(bytes.NewReader(whole), func(r consulsnap.Record) {
		if b := records.Next(r.Size); r.Size < 4096 && r.Kind != "Index" {
			f.Add(append([]byte(header), b...))
			small = append(small, b...)
		}
	})
	testutil.NoError(f, err)
	f.Add(small)

	f.Fuzz(func(t *testing.T, in []byte) {
		s, err := consulsnap.Read(bytes.NewReader(in))
		if err != nil {
			return
		}
		c := conversion{Snapshot: s, running: state.New(nil).Read(), index: 1000}
		loader, err := c.load()
		if err != nil {
			return
		}
		var out bytes.Buffer
		testutil.NoError(t, fsm.Write(&out, loader.Done(c.index).Read()))
		_, _, err = fsm.Check(&out, time.Now())
		testutil.NoError(t, err)
	})
}
