package replica

import (
	"context"
	"fmt"
	"hash/crc32"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/state"
)

// followed is a replica that gets the changes of a server's state, and saves only when told to.
type followed struct {
	*Replica
	t      *testing.T
	server *state.Store
}

func reopen(file string) *Replica {
	return Open(file, func([]berth.Change) {}, slog.New(slog.DiscardHandler))
}

// newFollowed returns a replica whose file has node 1.
func newFollowed(t *testing.T) *followed {
	f := &followed{Replica: reopen(filepath.Join(t.TempDir(), "replica")), t: t}
	stream := &follower{r: f.Replica, live: true}
	f.server = state.New(func(c state.Commit) {
		d := deltas{Index: c.Index, Seq: c.Index, EntryHash: 1000 + c.Index, Deltas: c.Deltas}
		frame, err := command.EncodeValue(frameDeltas, &d)
		testutil.NoError(t, err)
		testutil.NoError(t, stream.take(frame[0], frame[1:]))
	})
	f.addNode("")
	return f
}

func (f *followed) addNode(meta string) {
	f.register(meta)
	f.saver.save()
}

func (f *followed) register(meta string) {
	index := f.server.Index() + 1
	tx := f.server.Begin()
	tx.Catalog(index, 0, []berth.CatalogOp{{Register: &berth.Registration{
		Node: fmt.Sprint("n", index), Address: "10.0.0.1", NodeMeta: map[string]string{"m": meta},
	}}})
	tx.Commit(index)
}

func (f *followed) read(suffix string) []byte {
	b, err := os.ReadFile(f.file + suffix)
	testutil.NoError(f.t, err)
	return b
}

// startsAt checks what an agent would find after a kill.
func (f *followed) startsAt(index uint64) {
	f.t.Helper()
	r := reopen(f.file)
	testutil.Equal(f.t, r.State().Index(), index)
	testutil.Equal(f.t, r.entryHash, 1000+index)
	if index == f.server.Index() {
		testutil.Equal(f.t, r.State().Read().CatalogHash(), f.server.Read().CatalogHash())
	}
}

func TestSave_AppendsAChangeAndLeavesTheFile(t *testing.T) {
	f := newFollowed(t)
	file := f.read("")
	f.addNode("")
	f.addNode("")
	testutil.Equal(t, f.read(""), file)
	f.startsAt(3)
}

func TestSave_EmptiesAFullJournalIntoTheFile(t *testing.T) {
	f := newFollowed(t)
	f.addNode("")
	outdated := f.read(journalSuffix)
	f.addNode(strings.Repeat("x", minJournalSize))
	testutil.Equal(t, f.read(journalSuffix), fmt.Appendf(nil, "berth-replica-journal 1 %d %08x\n",
		len(f.read("")), crc32.ChecksumIEEE(f.read(""))))
	f.addNode("")
	f.startsAt(4)

	// A crash may come between the writes of the file and of its empty journal.
	testutil.NoError(t, os.WriteFile(f.file+journalSuffix, outdated, 0o600))
	f.startsAt(3)
}

func TestSave_WritesTheFileAfterAFailedAppend(t *testing.T) {
	f := newFollowed(t)
	testutil.NoError(t, os.Remove(f.file+journalSuffix))
	f.addNode("")
	f.startsAt(1)
	f.saver.save()
	f.startsAt(2)
}

// Older versions do not read the journal.
func TestSaver_LeavesEverythingInTheFileAtItsEnd(t *testing.T) {
	f := newFollowed(t)
	f.addNode("")
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	f.saver.run(ended)
	testutil.NoError(t, os.Remove(f.file+journalSuffix))
	f.startsAt(2)
}

func TestOpen_UsesTheJournalUpToItsFirstBadEntry(t *testing.T) {
	f := newFollowed(t)
	f.addNode("")
	intact := len(f.read(journalSuffix))
	f.addNode("")
	journal := f.read(journalSuffix)
	for at := intact; at < len(journal); at++ {
		testutil.NoError(t, os.WriteFile(f.file+journalSuffix, journal[:at], 0o600))
		f.startsAt(2)
		journal[at] ^= 1
		testutil.NoError(t, os.WriteFile(f.file+journalSuffix, journal, 0o600))
		f.startsAt(2)
		journal[at] ^= 1
	}
}

// copyFixture returns the name of a copy of a replica whose file has node 1, and its journal of
// version 1 nodes 2 and 3.
func copyFixture(t testing.TB) string {
	dir := t.TempDir()
	testutil.NoError(t, os.CopyFS(dir, os.DirFS("testdata/journal-1")))
	return filepath.Join(dir, "replica.snapshot")
}

func TestOpen_ReadsJournalVersion1(t *testing.T) {
	r := reopen(copyFixture(t))
	testutil.Equal(t, r.State().Index(), uint64(3))
	for name, meta := range map[string]string{"n1": "", "n2": "a", "n3": "b"} {
		_, node := r.State().Read().Node(nil, name)
		testutil.Equal(t, node.Meta, map[string]string{"m": meta})
	}
}

// Whatever follows the intact entries, they are used.
func FuzzJournal(f *testing.F) {
	f.Add([]byte{0, 0, 0, 1, 0, 0, 0, 0, 7})
	f.Add([]byte{255, 255, 255, 255, 0, 0, 0, 0})
	f.Add(appendEntry(nil, []byte("no deltas")))
	f.Fuzz(func(t *testing.T, tail []byte) {
		file := copyFixture(t)
		testutil.NoError(t, appendSynced(file+journalSuffix, tail))
		if index := reopen(file).State().Index(); index < 3 {
			t.Errorf("the replica is at index %d", index)
		}
	})
}

func TestSaver_AppendsSoonAfterALargeFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollowed(t)
		testutil.Start(t, func(ctx context.Context) error { f.saver.run(ctx); return nil })
		f.register(strings.Repeat("x", 4*saveRate))
		time.Sleep(time.Second)
		f.register("")
		time.Sleep(time.Second)
		f.startsAt(3)

		f.register(strings.Repeat("x", 8*saveRate)) // too much for the journal, and too soon for the file
		time.Sleep(time.Second)
		f.startsAt(3)
		time.Sleep(2 * time.Second)
		f.startsAt(4)
	})
}
