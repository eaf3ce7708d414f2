package consensus

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/types"

	"berth/internal/testkit/testutil"
)

func oldMetaFile(t testing.TB) []byte {
	file, err := os.ReadFile(filepath.Join(old(t), "wal", oldMeta))
	testutil.NoError(t, err)
	return file
}

// Each bit of the offsets and lengths of term and vote, and of a key, is flipped in the current page and its stale copies.
func TestOldMeta_DamageAroundTheVoteIsReported(t *testing.T) {
	whole := oldMetaFile(t)
	const headers = 16 + 2*16 // of the page and its two elements
	const key = "CurrentTerm"
	var pages []int
	for _, found := range regexp.MustCompile(key).FindAllIndex(whole, -1) {
		pages = append(pages, found[0]-headers)
	}
	if len(pages) == 0 {
		t.Fatal("the file has no term")
	}
	for bit := range (headers + len(key)) * 8 {
		damaged := slices.Clone(whole)
		for _, page := range pages {
			damaged[page+bit/8] ^= 1 << (bit % 8)
		}
		f, err := decodeOldMeta(damaged)
		if err == nil && (string(f.Stable["CurrentTerm"]) != "\x03\x00\x00\x00\x00\x00\x00\x00" || string(f.Stable["LastVoteCand"]) != "n2") {
			t.Errorf("bit %d: believed %.20q", bit, f.Stable)
		}
	}
}

// A short list of files is stored inside its parent's page, a longer one in a page of its own, or in several.
func TestOldMeta_ReadsWhatTheLibraryWrote(t *testing.T) {
	dir, rnd := t.TempDir(), rand.New(rand.NewPCG(1, 0))
	db := new(metadb.BoltMetaDB)
	_, err := db.Load(dir)
	testutil.NoError(t, err)
	t.Cleanup(func() { testutil.NoError(t, db.Close()) })
	want := &facts{Stable: map[string][]byte{}}
	for step := range 60 {
		got, err := readOldMeta(dir)
		testutil.NoError(t, err)
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("step %d: got %v, want %v", step, got, want)
		}
		if rnd.IntN(2) == 0 {
			key := []string{"CurrentTerm", "LastVoteTerm", "LastVoteCand"}[rnd.IntN(3)]
			want.Stable[key] = fmt.Appendf(nil, "%08d", step)
			testutil.NoError(t, db.SetStable([]byte(key), want.Stable[key]))
		} else {
			want.Log = types.PersistentState{NextSegmentID: rnd.Uint64(), Segments: make([]types.SegmentInfo, 1<<rnd.IntN(9))}
			testutil.NoError(t, db.CommitState(want.Log))
		}
	}
}

// A crash can tear the header that the last transaction wrote. The library then opens the one before.
func TestOldMeta_TornHeaderReadsAsInTheLibrary(t *testing.T) {
	whole := oldMetaFile(t)
	for page := range 2 {
		dir, torn := t.TempDir(), slices.Clone(whole)
		clear(torn[page*os.Getpagesize()+48:][:32])
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, oldMeta), torn, 0o600))
		got, err := readOldMeta(dir)
		testutil.NoError(t, err)
		db := new(metadb.BoltMetaDB)
		want, err := db.Load(dir)
		testutil.NoError(t, err)
		testutil.NoError(t, db.Close())
		testutil.Equal(t, got.Log, want)
	}
}

func FuzzOldMeta(f *testing.F) {
	whole := oldMetaFile(f)
	f.Add(whole)
	f.Add(whole[:2*os.Getpagesize()])
	f.Add([]byte(oldMetaNote))
	f.Fuzz(func(t *testing.T, file []byte) {
		got, err := decodeOldMeta(slices.Clip(file))
		if err != nil {
			return
		}
		for key, value := range got.Stable {
			if !bytes.Contains(file, append([]byte(key), value...)) {
				t.Errorf("%s is %.20q, which the file does not say", key, value)
			}
		}
	})
}
