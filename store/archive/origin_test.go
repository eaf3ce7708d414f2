package archive

import (
	"bytes"
	"io"
	"os"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestRead_Origin(t *testing.T) {
	f, err := os.Open("testdata/origin-1.snap")
	testutil.NoError(t, err)
	defer func() { _ = f.Close() }()
	meta, err := Read(f, func(io.Reader, int64) error { return nil })
	testutil.NoError(t, err)
	if meta.Version != 1 || meta.Datacenter != "dc1" || meta.Cluster != "LWWRNKKLT535QFWPDWUO6TJHSP" || meta.Time().Year() != 2026 {
		t.Errorf("got %+v", meta)
	}
}

func TestRead_History(t *testing.T) {
	file, err := os.ReadFile("testdata/recovered-1.snap")
	testutil.NoError(t, err)
	meta, err := Read(bytes.NewReader(file), func(io.Reader, int64) error { return nil })
	testutil.NoError(t, err)
	testutil.Equal(t, meta.History, meta.Cluster+".1.ca978112.1-2s-tro8ys")
}

func TestMeta_Time(t *testing.T) {
	testutil.Equal(t, (&Meta{ID: "2-27-1798179457324"}).Time(), time.Date(2026, 12, 25, 6, 17, 37, 324e6, time.UTC))
	for _, id := range []string{"", "1798179457324", "2-27-", "2-27-0", "2-27--5", "2-27-x", "2-27-9000000000000000000"} {
		if got := (&Meta{ID: id}).Time(); !got.IsZero() {
			t.Errorf("%q: got %v", id, got)
		}
	}
}
