package datamove

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/cmd/berth/internal/hostinit/internal/supervisor"
	"berth/internal/datadir"
	"berth/internal/join/recovery"
	"berth/internal/testkit/testutil"
)

var former = map[string]string{
	"credentials.json": "former key", "node-id": "former ID", "raft/log": "former data", "serf/local.keyring": "former keyring",
	"services/journal": "services",
}

// dataDir has the files of a server.
func dataDir(t *testing.T) hostfs.Root {
	root, err := hostfs.OpenRoot(t.TempDir())
	testutil.NoError(t, err)
	t.Cleanup(func() { testutil.NoError(t, root.Close()) })
	for name, content := range former {
		testutil.NoError(t, errors.Join(root.MkdirAll(path.Dir(name), 0o700), root.WriteFile(name, []byte(content), 0o600)))
	}
	return root
}

func contents(t *testing.T, root hostfs.Root) map[string]string {
	files := map[string]string{}
	testutil.NoError(t, fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := root.ReadFile(name)
		files[name] = string(content)
		return err
	}))
	return files
}

// restore is the change of a recovery from a backup.
func restore() *Change {
	c := &Change{Patterns: append(slices.Clone(Membership), datadir.Recovering.Name), Next: new(recovery.Baseline), Keys: []string{"a", "b"}}
	for _, name := range []string{datadir.ClusterID.Name, datadir.Credentials.Name, datadir.Recovery.Name, datadir.Recovering.Name} {
		c.Add(name, []byte("new"))
	}
	return c
}

// beforeEachStep calls f while run changes files.
func beforeEachStep(f func() error, run func() error) error {
	defer func(former func(string, string) error) { hostfs.Before = former }(hostfs.Before)
	hostfs.Before = func(string, string) error { return f() }
	return run()
}

func TestUndo_RestoresEachByte(t *testing.T) {
	root, c := dataDir(t), restore()
	testutil.NoError(t, c.Apply(root, hostfs.Self))
	testutil.Equal(t, contents(t, root)["serf/remote.keyring"], `["a","b"]`)
	testutil.NoError(t, errors.Join(root.MkdirAll("raft", 0o700), root.WriteFile("raft/log", []byte("the new agent's"), 0o600)))
	testutil.NoError(t, c.Undo(root))
	testutil.Equal(t, contents(t, root), former)
}

func TestKeep_OnlyWithARaftLog(t *testing.T) {
	root, c := dataDir(t), &Change{Patterns: Admission}
	testutil.NoError(t, c.Apply(root, hostfs.Self))
	testutil.Equal(t, c.Keep(root.Name()), "")
	testutil.Equal(t, slices.Sorted(maps.Keys(contents(t, root))), []string{"node-id", "raft/log", "services/journal"})

	c = &Change{Patterns: Membership}
	testutil.NoError(t, c.Apply(root, hostfs.Self))
	log, err := os.ReadFile(filepath.Join(c.Keep(root.Name()), "raft/log"))
	testutil.NoError(t, err)
	testutil.Equal(t, string(log), "former data")
}

// An agent starts as soon as a killed run has let go of the lock.
func TestApply_NeverLeavesTheLogWithoutItsIdentity(t *testing.T) {
	root, c := dataDir(t), restore()
	check := func() error {
		files := contents(t, root)
		for name, content := range former {
			if files["raft/log"] != "" && files[name] != content {
				t.Fatalf("the log is in place without %s: %v", name, files)
			}
		}
		return nil
	}
	testutil.NoError(t, beforeEachStep(check, func() error { return cmp.Or(c.Apply(root, hostfs.Self), c.Undo(root)) }))
}

func TestApply_WritesTheClusterIDFirstAndTheBackupLast(t *testing.T) {
	root, c := dataDir(t), restore()
	c.Keys = nil // a recovery has none
	check := func() error {
		files := contents(t, root)
		if files[datadir.Credentials.Name] == "new" && files[datadir.ClusterID.Name] == "" {
			t.Fatal("an agent could meet either side of a fork")
		}
		if files[datadir.Recovery.Name] != "" {
			t.Fatalf("an agent could start from the backup with only %v", files)
		}
		return nil
	}
	testutil.NoError(t, beforeEachStep(check, func() error { return c.Apply(root, hostfs.Self) }))
	testutil.Equal(t, contents(t, root)[datadir.Recovery.Name], "new")
}

// The next agent starts before the caller can undo anything.
func TestApply_UndoesItselfAfterAFailure(t *testing.T) {
	for failing := 1; ; failing++ {
		root, c, steps := dataDir(t), restore(), 0
		fail := func() error {
			if steps++; steps == failing {
				return syscall.EIO
			}
			return nil
		}
		err := beforeEachStep(fail, func() error { return c.Apply(root, hostfs.Self) })
		if steps < failing {
			testutil.NoError(t, err)
			return
		}
		testutil.Equal(t, errors.Is(err, syscall.EIO), true)
		testutil.Equal(t, contents(t, root), former)
		testutil.Equal(t, c.Begun(), false)
	}
}

func TestUndo_RemovesWhatTheFirstAgentHasMade(t *testing.T) {
	root, c := dataDir(t), &Change{Patterns: Admission}
	testutil.NoError(t, errors.Join(root.Remove("node-id"), root.RemoveAll("serf")))
	before := contents(t, root)
	testutil.NoError(t, c.Apply(root, hostfs.Self))
	testutil.Equal(t, contents(t, root)["raft/log"], "former data")
	testutil.NoError(t, errors.Join(root.WriteFile("node-id", nil, 0o600), c.Undo(root)))
	testutil.Equal(t, contents(t, root), before)
}

// service has an agent that holds the lock. The agent ends at the job with the number yieldsAt.
type service struct {
	supervisor.Service
	lock           *os.File
	jobs, yieldsAt int
}

func (s *service) Do(context.Context, string) error {
	if s.jobs++; s.jobs == s.yieldsAt {
		defer time.Sleep(time.Second) // the next agent starts
		return s.lock.Close()
	}
	return nil
}

func TestAround_ChangesOnlyWithoutAnAgent(t *testing.T) {
	for yieldsAt, want := range map[int]error{1: nil, restartTries: nil, restartTries + 1: ErrInUse} {
		synctest.Test(t, func(t *testing.T) {
			root := dataDir(t)
			lock, err := root.Create(datadir.Lock.Name)
			testutil.NoError(t, err)
			defer func() { _ = lock.Close() }() // perhaps for the second time
			testutil.Equal(t, tryLock(lock) && InUse(root.Name()), true)
			s, locked := &service{lock: lock, yieldsAt: yieldsAt}, false
			err = Around(t.Context(), s, "restart", root.Name(), func(hostfs.Root) error { locked = InUse(root.Name()); return nil })
			testutil.Equal(t, errors.Is(err, want), true)
			testutil.Equal(t, locked, want == nil)
			testutil.Equal(t, s.jobs, min(yieldsAt, restartTries))
		})
	}
}

func TestAround_StartsNoAgentAfterAFailure(t *testing.T) {
	s := new(service)
	err := Around(t.Context(), s, "restart", t.TempDir(), func(hostfs.Root) error { return syscall.EIO })
	testutil.Equal(t, errors.Is(err, syscall.EIO), true)
	testutil.Equal(t, s.jobs, 0)
}
