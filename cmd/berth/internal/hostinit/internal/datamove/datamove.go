// Package datamove moves files of the data directory aside and puts others in their place, between two agents, and undoes that.
package datamove

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/cmd/berth/internal/hostinit/internal/salvage"
	"berth/cmd/berth/internal/hostinit/internal/supervisor"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/join/recovery"
)

// Patterns of files in the data directory. The services of this host are not among them.
var (
	Admission  = []string{"serf/*.keyring*", datadir.Credentials.Name + "*", datadir.Certified.Name, datadir.Left.Name}
	Membership = datadir.Membership()
)

// RaftDir has a server's log. It is spelt as in Membership, without the slash that ends datadir.Raft.Name.
const RaftDir = "raft"

// Change moves files of the data directory aside, and gives the agent the cluster's keys.
// The agent's user can write there, so all access goes through a hostfs.Root.
type Change struct {
	Patterns []string
	Keys     []string
	files    map[string][]byte // to create; patterns cover their names
	Prefix   string            // of the directory for the former files; "": that of init
	Harmless bool              // a running agent is not disturbed by it

	Next *recovery.Baseline // the next cluster, if it does not continue this host's raft log

	begun bool
	aside string   // directory of the former files
	moved []string // their names
	clean bool     // all are aside, so whatever matches the patterns is new
}

// Add has Apply create a file.
func (c *Change) Add(name string, content []byte) {
	if c.files == nil {
		c.files = map[string][]byte{}
	}
	c.files[name] = content
}

// matches has the raft log first. An agent may start after any step, and with a part of the other files that log
// would either stop it, or make it lead a cluster that nobody can reach.
func matches(root hostfs.Root, patterns ...string) (names []string) {
	for _, pattern := range patterns {
		found, _ := fs.Glob(root.FS(), pattern) // the patterns are valid
		names = append(names, found...)
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if i := slices.Index(names, RaftDir); i > 0 {
		names = slices.Insert(slices.Delete(names, i, i+1), 0, RaftDir)
	}
	return names
}

// Apply needs the directory's lock. After a failure it undoes its steps at once, before an agent can start among them.
func (c *Change) Apply(root hostfs.Root, o hostfs.Owner) error {
	c.begun = true
	if err := c.apply(root, o); err != nil {
		return errors.Join(err, c.Undo(root))
	}
	return nil
}

// Begun reports whether there is anything to undo.
func (c *Change) Begun() bool { return c.begun }

// Aside names the directory of the former files.
func (c *Change) Aside() string {
	if c.aside == "" {
		c.aside = cmp.Or(c.Prefix, "before-init-") + time.Now().UTC().Format("20060102T150405.000")
	}
	return c.aside
}

func (c *Change) apply(root hostfs.Root, o hostfs.Owner) error {
	if !datadir.Started(root.Name()) { // then Undo also removes the identity and the cluster that the first agent makes
		present := func(pattern string) bool { return len(matches(root, pattern)) > 0 }
		c.Patterns = slices.Concat(c.Patterns, slices.DeleteFunc(slices.Clone(Membership), present))
	}
	if c.Next != nil {
		if err := salvage.MarkPending(root, c.Aside(), *c.Next); err != nil {
			return err
		}
	}
	for _, name := range matches(root, c.Patterns...) {
		if err := root.MkdirAll(path.Join(c.Aside(), path.Dir(name)), 0o700); err != nil {
			return err
		}
		if err := root.Rename(name, path.Join(c.Aside(), name)); err != nil {
			return err
		}
		c.moved = append(c.moved, name)
	}
	c.clean = true
	// By name, the cluster ID precedes the credentials, which let the agent meet a cluster. A backup comes last, since an
	// agent that finds it starts with whatever else is there.
	names := slices.Sorted(maps.Keys(c.files))
	if i := slices.Index(names, datadir.Recovery.Name); i >= 0 {
		names = append(slices.Delete(names, i, i+1), datadir.Recovery.Name)
	}
	for _, name := range names {
		if err := o.Create(root, name, c.files[name]); err != nil {
			return err
		}
	}
	if len(c.Keys) < 2 { // the option encrypt gives a single key
		return nil
	}
	// A rotation is under way. With the primary key alone the agent would miss the next one.
	text, _ := json.Marshal(c.Keys) // strings
	err := root.MkdirAll("serf", 0o700)
	if err == nil && os.Geteuid() == 0 {
		err = root.Lchown("serf", o.UID, o.GID)
	}
	return errors.Join(err, o.Create(root, datadir.LANKeyring.Name, text), o.Create(root, datadir.WANKeyring.Name, text))
}

// Undo needs the directory's lock. It stops at the first failure, and goes on from there if it is called again.
func (c *Change) Undo(root hostfs.Root) error {
	if c.clean {
		for _, name := range matches(root, c.Patterns...) {
			if err := root.RemoveAll(name); err != nil {
				return err
			}
		}
		c.clean = false
	}
	for i, name := range slices.Backward(c.moved) {
		if err := root.Rename(path.Join(c.Aside(), name), name); err != nil {
			return err
		}
		c.moved = c.moved[:i]
	}
	c.begun = false
	return root.RemoveAll(c.Aside())
}

// Keep ends the change. Of the former files only a raft log is worth keeping; kept is its place.
func (c *Change) Keep(dataDir string) (kept string) {
	if kept = filepath.Join(dataDir, c.Aside()); slices.Contains(c.moved, RaftDir) {
		return kept
	}
	_ = hostfs.RemoveAll(kept) // they do no harm, and this follows no link
	return ""
}

func tryLock(f *os.File) bool {
	return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil
}

// InUse reports whether an agent has the data directory.
func InUse(dataDir string) bool {
	f, err := os.OpenInRoot(dataDir, datadir.Lock.Name)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	return !tryLock(f)
}

// ErrInUse says that an agent has the data directory.
var ErrInUse = errors.New("an agent keeps using the data directory: stop it, and try again")

// WhenUnused runs change as soon as no agent has the data directory. An agent that starts
// meanwhile waits for the lock. It returns ErrInUse when ctx ends first.
func WhenUnused(ctx context.Context, dataDir string, change func(hostfs.Root) error) error {
	root, err := hostfs.OpenRoot(dataDir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	lock, err := root.Open(datadir.Lock.Name)
	if errors.Is(err, fs.ErrNotExist) { // no agent has run here
		return change(root)
	}
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	for !tryLock(lock) {
		if backoff.Sleep(ctx, time.Millisecond) != nil {
			return ErrInUse
		}
	}
	return change(root)
}

// restartTries covers a new agent that gets the lock before this process does.
const restartTries = 3

// Around restarts or stops the service, as verb says, and runs change between the old agent and the next one.
// Waiting for the end of a stop would not do: with socket activation any query starts the service again.
func Around(ctx context.Context, service supervisor.Service, verb, dataDir string, change func(hostfs.Root) error) (err error) {
	// Without an agent the change precedes the job, so that a failure starts none.
	once, cancel := context.WithCancel(ctx)
	cancel()
	if err = WhenUnused(once, dataDir, change); err == nil {
		return service.Do(ctx, verb)
	} else if !errors.Is(err, ErrInUse) {
		return err
	}
	for range restartTries {
		restarting, restarted := context.WithCancel(context.WithoutCancel(ctx))
		changed := make(chan error, 1)
		go func() { changed <- WhenUnused(restarting, dataDir, change) }()
		restartErr := service.Do(ctx, verb)
		restarted()
		if err = <-changed; restartErr != nil || !errors.Is(err, ErrInUse) {
			return errors.Join(restartErr, err)
		}
	}
	return err
}
