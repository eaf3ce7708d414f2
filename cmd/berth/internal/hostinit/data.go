package hostinit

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
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/join/recovery"
)

// Patterns of files in the data directory. The services of this host are not among them.
var (
	admission  = []string{"serf/*.keyring*", datadir.Credentials.Name + "*", datadir.Certified.Name, datadir.Left.Name}
	membership = datadir.Membership()
)

// dataChange moves files of the data directory aside, and gives the agent the cluster's keys.
// The agent's user can write there, so all access goes through an os.Root.
type dataChange struct {
	patterns []string
	keys     []string
	files    map[string][]byte // to create; patterns cover their names
	prefix   string            // of the directory for the former files; "": that of init
	harmless bool              // a running agent is not disturbed by it

	next *recovery.Baseline // the next cluster, if it does not continue this host's raft log

	aside string   // directory of the former files
	moved []string // their names
	clean bool     // all are aside, so whatever matches the patterns is new
}

func (c *dataChange) add(name string, content []byte) {
	if c.files == nil {
		c.files = map[string][]byte{}
	}
	c.files[name] = content
}

func (c *dataChange) matches(root *os.Root) (names []string) {
	for _, pattern := range c.patterns {
		found, _ := fs.Glob(root.FS(), pattern) // the patterns are valid
		names = append(names, found...)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

func (c *dataChange) apply(root *os.Root, o hostfs.Owner) error {
	c.aside = cmp.Or(c.prefix, "before-init-") + time.Now().UTC().Format("20060102T150405.000")
	if c.next != nil {
		if err := salvage.MarkPending(root, c.aside, *c.next); err != nil {
			return err
		}
	}
	for _, name := range c.matches(root) {
		if err := root.MkdirAll(path.Join(c.aside, path.Dir(name)), 0o700); err != nil {
			return err
		}
		if err := root.Rename(name, path.Join(c.aside, name)); err != nil {
			return err
		}
		c.moved = append(c.moved, name)
	}
	c.clean = true
	// By name, a backup comes after the credentials and the cluster ID with which it must start.
	for _, name := range slices.Sorted(maps.Keys(c.files)) {
		if err := o.Create(root, name, c.files[name]); err != nil {
			return err
		}
	}
	if len(c.keys) < 2 { // the option encrypt gives a single key
		return nil
	}
	// A rotation is under way. With the primary key alone the agent would miss the next one.
	text, _ := json.Marshal(c.keys) // strings
	errs := []error{root.MkdirAll("serf", 0o700)}
	for _, name := range []string{datadir.LANKeyring.Name, datadir.WANKeyring.Name, "serf"} {
		if name != "serf" {
			errs = append(errs, root.WriteFile(name, text, 0o600))
		}
		if os.Geteuid() == 0 {
			errs = append(errs, root.Lchown(name, o.UID, o.GID))
		}
	}
	return errors.Join(errs...)
}

func (c *dataChange) undo(root *os.Root) error {
	var errs []error
	if c.clean {
		for _, name := range c.matches(root) {
			errs = append(errs, root.RemoveAll(name))
		}
	}
	for _, name := range c.moved {
		errs = append(errs, root.Rename(path.Join(c.aside, name), name))
	}
	if err := errors.Join(errs...); err != nil || c.aside == "" {
		return err
	}
	return root.RemoveAll(c.aside)
}

// keep ends the change. Of the former files only a raft log is worth keeping; kept is its place.
func (c *dataChange) keep(dataDir string) (kept string) {
	root, err := os.OpenRoot(dataDir)
	if err != nil {
		return ""
	}
	defer root.Close()
	if _, err := root.Stat(path.Join(c.aside, "raft")); err == nil {
		return filepath.Join(dataDir, c.aside)
	}
	_ = root.RemoveAll(c.aside) // they do no harm
	return ""
}

func tryLock(f *os.File) bool {
	return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil
}

// inUse reports whether an agent has the data directory.
func inUse(dataDir string) bool {
	f, err := os.OpenInRoot(dataDir, datadir.Lock.Name)
	if err != nil {
		return false
	}
	defer f.Close()
	return !tryLock(f)
}

var errInUse = errors.New("an agent keeps using the data directory: stop it, and try again")

// whenUnused runs change as soon as no agent has the data directory. An agent that starts
// meanwhile waits for the lock. It returns errInUse when ctx ends first.
func whenUnused(ctx context.Context, dataDir string, change func(*os.Root) error) error {
	root, err := os.OpenRoot(dataDir)
	if err != nil {
		return err
	}
	defer root.Close()
	lock, err := root.Open(datadir.Lock.Name)
	if errors.Is(err, fs.ErrNotExist) { // no agent has run here
		return change(root)
	}
	if err != nil {
		return err
	}
	defer lock.Close()
	for !tryLock(lock) {
		if backoff.Sleep(ctx, time.Millisecond) != nil {
			return errInUse
		}
	}
	return change(root)
}

// restartTries covers a new agent that gets the lock before this process does.
const restartTries = 3

// restartAround restarts the service, and runs change between the old agent and the new one.
// Stopping the service instead would not do: with socket activation any query starts it again.
func (h *host) restartAround(ctx context.Context, change func(*os.Root) error) (err error) {
	for range restartTries {
		restarting, restarted := context.WithCancel(context.WithoutCancel(ctx))
		changed := make(chan error, 1)
		go func() { changed <- whenUnused(restarting, h.dataDir, change) }()
		restartErr := h.service.Do(ctx, "restart")
		restarted()
		if err = <-changed; restartErr != nil || !errors.Is(err, errInUse) {
			return errors.Join(restartErr, err)
		}
	}
	return err
}
