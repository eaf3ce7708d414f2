package store

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"berth"

	"berth/internal/datadir"
	"berth/internal/datadir/disk"
	"berth/internal/dropin/consuldir"
	"berth/internal/text/textfile"
)

// dataDir is a locked data directory; the zero value is memory only.
type dataDir struct {
	path string
	lock *os.File
}

// lockWait is how long a data directory may still be in use at a start.
const lockWait = 2 * time.Second

// openOwnDataDir opens the directory in which berth may write, and puts it into cfg, so that no
// message tells an operator to move or remove another program's files.
func openOwnDataDir(cfg *Config) (dataDir, error) {
	path, err := datadir.Resolve(cfg.DataDir, cfg.Server)
	if err != nil {
		return dataDir{}, err
	}
	datadir.Explain(cfg.Logger, cfg.DataDir, path)
	cfg.DataDir = path
	return openDataDir(path)
}

// openDataDir makes the directory and locks it against a second agent. If another agent has the lock, openDataDir waits for
// its end, up to lockWait. If a full disk has no space for the lock file, it locks the directory itself.
func openDataDir(path string) (dataDir, error) {
	if path == "" {
		return dataDir{}, nil
	}
	if err := os.MkdirAll(path, 0o755); err != nil {
		return dataDir{}, fmt.Errorf("data directory %s cannot be made: %w", path, err)
	}
	f, err := os.OpenFile(datadir.Lock.In(path).Path, os.O_RDWR|os.O_CREATE, 0o644)
	if disk.Full(err) {
		f, err = os.Open(path)
	}
	if err != nil {
		return dataDir{}, fmt.Errorf("data directory %s cannot be written by this user (uid %d): %w", path, os.Getuid(), err)
	}
	if err := lockSoon(f); err != nil {
		holder := make([]byte, 32)
		n, _ := f.Read(holder)
		f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return dataDir{}, fmt.Errorf("data directory %s is in use by another agent (pid %s): give each agent its own data_dir", path, strings.TrimSpace(string(holder[:n])))
		}
		return dataDir{}, fmt.Errorf("lock data directory %s: %w", path, err)
	}
	// For the message above only. It has a fixed length, so that a full disk takes it.
	_, _ = f.WriteAt(fmt.Appendf(nil, "%-11d\n", os.Getpid()), 0)
	return dataDir{path: path, lock: f}, nil
}

// lockSoon locks f. It waits for an agent that is about to end, so that an agent can start right after another has
// stopped.
func lockSoon(f *os.File) (err error) {
	for end := time.Now().Add(lockWait); ; time.Sleep(20 * time.Millisecond) {
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if !errors.Is(err, syscall.EWOULDBLOCK) || time.Now().After(end) {
			return err
		}
	}
}

// join is a path below the directory, or "" in memory.
func (d dataDir) join(elem ...string) string {
	if d.path == "" {
		return ""
	}
	return filepath.Join(append([]string{d.path}, elem...)...)
}

func (d dataDir) close() {
	if d.lock != nil {
		d.lock.Close()
	}
}

// nodeID returns the configured ID, else the one in the directory, else a new one. When the disk is full, it returns the
// ID and the error: call keepID again later.
func (d dataDir) nodeID(configured string, log *slog.Logger) (string, error) {
	id := strings.ToLower(configured)
	if id != "" && !berth.IsUUID(id) {
		return "", fmt.Errorf("node ID %q is not a UUID", id)
	}
	if id == "" {
		found, err := datadir.NodeID.In(d.path).Load(log, func(body []byte) error {
			if id = strings.ToLower(textfile.Token(body)); !berth.IsUUID(id) {
				return errors.New("it does not hold a UUID")
			}
			return nil
		})
		if err != nil {
			return "", err
		}
		if !found {
			id = d.consulNodeID(log)
		}
	}
	id = cmp.Or(id, berth.NewUUID())
	return id, d.keepID(id)
}

// consulNodeID returns the ID of the Consul agent that this one replaces, or "". With that ID the
// agent continues its node of a restored snapshot, and the node's sessions last.
func (d dataDir) consulNodeID(log *slog.Logger) string {
	dir := datadir.Consul(d.path)
	if dir == "" || datadir.Started(d.path) { // then node-id was removed to get a new ID
		return ""
	}
	id, err := consuldir.NodeID(dir)
	if err != nil {
		log.Warn("Consul's node ID cannot be read, so this agent gets a new one", "err", err)
	}
	return id
}

// keepID writes the ID, unless the file exists.
func (d dataDir) keepID(id string) error {
	if err := datadir.NodeID.In(d.path).Save(id + "\n"); err != nil {
		return fmt.Errorf("keep the node ID: %w", err)
	}
	return nil
}
