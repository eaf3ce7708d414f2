package sealed_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"berth/internal/datadir/sealed"
	"berth/internal/testkit/testutil"
)

func TestRead_FlippedBits(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	testutil.NoError(t, sealed.Write(name, []byte("before"), 0o600))
	good := []byte("what a later start depends on\n")
	testutil.NoError(t, sealed.Write(name, good, 0o600))
	sums, err := os.ReadFile(name + sealed.Suffix)
	testutil.NoError(t, err)
	log := testutil.Logger(t)
	for _, f := range []struct {
		name string
		was  []byte
	}{{name, good}, {name + sealed.Suffix, sums}} {
		for i := range 8 * len(f.was) {
			b := bytes.Clone(f.was)
			b[i/8] ^= 1 << (i % 8)
			testutil.NoError(t, os.WriteFile(f.name, b, 0o600))
			got, err := sealed.Read(name, log)
			if err != nil || !bytes.Equal(got, good) {
				t.Fatalf("bit %d of %s: %q, %v", i, f.name, got, err)
			}
		}
		testutil.NoError(t, os.WriteFile(f.name, f.was, 0o600))
	}
	testutil.NoError(t, os.WriteFile(name, make([]byte, len(good)), 0o600))
	if _, err := sealed.Read(name, log); !errors.Is(err, sealed.ErrDamaged) {
		t.Errorf("a lost sector: %v", err)
	}
}

// A crash between the two files leaves the old content. An older version has no checksums.
func TestRead_HalfWrittenAndOldFiles(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	testutil.NoError(t, os.WriteFile(name, []byte("one"), 0o600))
	read := func(want string) {
		t.Helper()
		got, err := sealed.Read(name, testutil.Logger(t))
		testutil.NoError(t, err)
		testutil.Equal(t, string(got), want)
	}
	read("one")
	testutil.NoError(t, sealed.Write(name, []byte("two"), 0o600))
	read("two")
	testutil.NoError(t, os.WriteFile(name, []byte("one"), 0o600))
	read("one")
}
