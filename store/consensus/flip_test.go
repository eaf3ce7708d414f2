package consensus

import (
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"berth/internal/testkit/testutil"
)

// contents is a server's state as text: votes, log and newest snapshot.
func contents(t testing.TB, d *storage) string {
	t.Helper()
	var b strings.Builder
	term, err := d.GetUint64([]byte("CurrentTerm"))
	testutil.NoError(t, err)
	vote, err := d.Get([]byte("LastVoteCand"))
	testutil.NoError(t, err)
	fmt.Fprintf(&b, "term %d, voted for %s\n", term, vote)
	all, err := d.snaps.List()
	testutil.NoError(t, err)
	from := uint64(1)
	if len(all) > 0 {
		meta, r, err := d.snaps.Open(all[0].ID)
		testutil.NoError(t, err)
		state, err := io.ReadAll(r)
		testutil.NoError(t, err)
		r.Close()
		fmt.Fprintf(&b, "%s", state)
		from = meta.Index + 1
	}
	last, err := d.LastIndex()
	testutil.NoError(t, err)
	var l raft.Log
	for i := from; i <= last; i++ {
		testutil.NoError(t, d.GetLog(i, &l))
		fmt.Fprintf(&b, "%d.%d %s\n", l.Term, l.Index, l.Data)
	}
	return b.String()
}

// lived makes the directory of a server that has run for some time: several files of the log, a vote, two snapshots.
func lived(t testing.TB, c raft.Configuration) (dir, want string) {
	dir = t.TempDir()
	o := options(t, dir)
	o.SegmentBytes = 16 << 10
	d, err := openStorage(o)
	testutil.NoError(t, err)
	testutil.NoError(t, d.complete()) // it is in a cluster
	testutil.NoError(t, d.SetUint64([]byte("CurrentTerm"), 3))
	testutil.NoError(t, d.Set([]byte("LastVoteCand"), []byte("n2")))
	testutil.NoError(t, d.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)}))
	put(t, d, 2, 200, strings.Repeat("x", 300))
	state := func(upTo uint64) string {
		var b strings.Builder
		for i := uint64(2); i <= upTo; i++ {
			fmt.Fprintf(&b, "1.%d %s %d\n", i, strings.Repeat("x", 300), i)
		}
		return b.String()
	}
	snapshot(t, d, 100, 1, c, state(100))
	snapshot(t, d, 150, 1, c, state(150))
	testutil.NoError(t, d.DeleteRange(1, 90))
	want = contents(t, d)
	testutil.NoError(t, d.Close())
	return dir, want
}

// regularFiles are those below dir.
func regularFiles(t testing.TB, dir string) (names []string) {
	testutil.NoError(t, filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			names = append(names, name)
		}
		return err
	}))
	return names
}

// flip flips one bit of a file below dir, in each file as often as in any other.
func flip(t testing.TB, rnd *rand.Rand, dir string) (what string) {
	for {
		names := regularFiles(t, dir)
		name := names[rnd.IntN(len(names))]
		b, err := os.ReadFile(name)
		testutil.NoError(t, err)
		used := len(strings.TrimRight(string(b), "\x00"))
		if used == 0 {
			continue
		}
		at, bit := rnd.IntN(min(len(b), used+64)), rnd.IntN(8)
		b[at] ^= 1 << bit
		testutil.NoError(t, os.WriteFile(name, b, 0o600))
		rel, _ := filepath.Rel(dir, name)
		return fmt.Sprintf("bit %d of byte %d of %s", bit, at, rel)
	}
}

// flips is how many bits the tests flip.
func flips() int {
	if n, err := strconv.Atoi(os.Getenv("BERTH_FLIPS")); err == nil {
		return n
	}
	return 60
}

// A server repairs one flipped bit anywhere in its files, or it refuses to start and names
// the damaged file. With other servers it always starts, and knows when it needs their data.
func TestDisk_AnyFlippedBit(t *testing.T) {
	rnd := testutil.Rand(t)
	for _, c := range []raft.Configuration{servers("n1"), servers("n1", "n2", "n3")} {
		alone := len(c.Servers) == 1
		whole, want := lived(t, c)
		healed, reported := 0, 0
		for range flips() {
			dir := t.TempDir()
			testutil.NoError(t, os.CopyFS(dir, os.DirFS(whole)))
			what := flip(t, rnd, dir)
			d, err := openStorage(options(t, dir))
			switch {
			case err != nil && alone && strings.Contains(err.Error(), dir) && strings.Contains(err.Error(), "put back a copy"):
				reported++
			case err != nil:
				t.Errorf("%s: the error does not help: %v", what, err)
			case d.missing() != Position{} && !alone:
				testutil.Equal(t, d.missing(), Position{1, 200})
				reported++
			default:
				if got := contents(t, d); got != want {
					t.Errorf("%s: silently lost or changed: %d of %d bytes", what, len(got), len(want))
				}
				healed++
			}
			if d != nil {
				d.Close()
			}
			os.RemoveAll(dir)
		}
		t.Logf("%d servers: %d times nothing was lost, %d times the damage was reported", len(c.Servers), healed, reported)
	}
}
