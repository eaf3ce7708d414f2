package archive_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/store/archive"
)

func pack(t testing.TB, state string) []byte {
	t.Helper()
	var out bytes.Buffer
	testutil.NoError(t, archive.Write(&out, archive.Meta{ID: "x", Index: 7}, strings.NewReader(state), int64(len(state))))
	return out.Bytes()
}

func TestReadWrite(t *testing.T) {
	var state []byte
	meta, err := archive.Read(bytes.NewReader(pack(t, "all of it")), func(r io.Reader, _ int64) (err error) {
		state, err = io.ReadAll(r)
		return err
	})
	testutil.NoError(t, err)
	testutil.Equal(t, string(state), "all of it")
	testutil.Equal(t, *meta, archive.Meta{ID: "x", Index: 7, Size: 9})
}

func TestRead_RefusesEveryFlippedBit(t *testing.T) {
	good := pack(t, "some state")
	for i := range good {
		for bit := range 8 {
			b := bytes.Clone(good)
			b[i] ^= 1 << bit
			meta, err := archive.Read(bytes.NewReader(b), func(io.Reader, int64) error { return nil })
			if err == nil && (meta.Index != 7 || meta.Size != 10) {
				t.Errorf("bit %d of byte %d: %+v", bit, i, meta)
			}
		}
	}
}

// A file with holes stands for any number of zeros.
func TestRead_RefusesHoles(t *testing.T) {
	const size = "1152921504606846976"
	var plain bytes.Buffer
	w := tar.NewWriter(&plain)
	// The writer takes no records of this kind: they get their names below.
	testutil.NoError(t, w.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: "x", Size: 512, Format: tar.FormatPAX, PAXRecords: map[string]string{
		"XNU.sparse.major": "1", "XNU.sparse.minor": "0", "XNU.sparse.name": "state.bin", "XNU.sparse.realsize": size}}))
	holes := "1\n" + size + "\n0\n"
	_, err := io.WriteString(w, holes+strings.Repeat("\x00", 512-len(holes)))
	testutil.NoError(t, err)
	testutil.NoError(t, w.Close())
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	_, err = z.Write(bytes.ReplaceAll(plain.Bytes(), []byte("XNU.sparse"), []byte("GNU.sparse")))
	testutil.NoError(t, err)
	testutil.NoError(t, z.Close())
	_, err = archive.Read(&out, func(io.Reader, int64) error { return nil })
	if err == nil || !strings.Contains(err.Error(), "state.bin is not a plain file") {
		t.Errorf("got %v", err)
	}
}

// FuzzRead wants an end, and no more than what is in the archive, for any tar file.
func FuzzRead(f *testing.F) {
	z, err := gzip.NewReader(bytes.NewReader(pack(f, "state")))
	testutil.NoError(f, err)
	plain, err := io.ReadAll(z)
	testutil.NoError(f, err)
	f.Add(plain)
	f.Fuzz(func(t *testing.T, b []byte) {
		var in bytes.Buffer
		z := gzip.NewWriter(&in)
		_, _ = z.Write(b)
		_ = z.Close()
		_, _ = archive.Read(&in, func(r io.Reader, size int64) error {
			if n, err := io.Copy(io.Discard, r); n > int64(len(b)) || err == nil && n != size {
				t.Errorf("%d bytes of %d in a file of %d: %v", n, size, len(b), err)
			}
			return nil
		})
	})
}
