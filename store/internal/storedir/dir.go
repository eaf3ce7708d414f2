// Package storedir locks the data directory of a store, and keeps the IDs of its node and cluster there.
package storedir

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

// Dir is a locked data directory; the zero value is memory only.
type Dir struct {
	Path string
	lock *os.File
}

// lockWait is how long a data directory may still be in use at a start.
const lockWait = 2 * time.Second

// Open makes the directory and locks it against a second agent. If another agent has the lock, Open waits for
// its end, up to lockWait. If a full disk has no space for the lock file, it locks the directory itself.
func Open(path string) (Dir, error) {
	if path == "" {
		return Dir{}, nil
	}
	if err := os.MkdirAll(path, 0o755); err != nil {
		return Dir{}, fmt.Errorf("data directory %s cannot be made: %w", path, err)
	}
	f, err := os.OpenFile(datadir.Lock.In(path).Path, os.O_RDWR|os.O_CREATE, 0o644)
	if disk.Full(err) {
		f, err = os.Open(path)
	}
	if err != nil {
		return Dir{}, fmt.Errorf("data directory %s cannot be written by this user (uid %d): %w", path, os.Getuid(), err)
	}
	if err := lockSoon(f); err != nil {
		holder := make([]byte, 32)
		n, _ := f.Read(holder)
		_ = f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return Dir{}, fmt.Errorf("data directory %s is in use by another agent (pid %s): give each agent its own data_dir", path, strings.TrimSpace(string(holder[:n])))
		}
		return Dir{}, fmt.Errorf("lock data directory %s: %w", path, err)
	}
	// For the message above only. It has a fixed length, so that a full disk takes it.
	_, _ = f.WriteAt(fmt.Appendf(nil, "%-11d\n", os.Getpid()), 0)
	return Dir{Path: path, lock: f}, nil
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

// Join is a path below the directory, or "" in memory.
func (d Dir) Join(elem ...string) string {
	if d.Path == "" {
		return ""
	}
	return filepath.Join(append([]string{d.Path}, elem...)...)
}

// Close unlocks the directory.
func (d Dir) Close() {
	if d.lock != nil {
		_ = d.lock.Close()
	}
}

// NodeID returns the configured ID, else the one in the directory, else a new one. When the disk is full, it returns the
// ID and the error: call KeepID again later.
func (d Dir) NodeID(configured string, log *slog.Logger) (string, error) {
	id := strings.ToLower(configured)
	if id != "" && !berth.IsUUID(id) {
		return "", fmt.Errorf("node ID %q is not a UUID", id)
	}
	if id == "" {
		found, err := datadir.NodeID.In(d.Path).Load(log, func(body []byte) error {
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
	return id, d.KeepID(id)
}

// consulNodeID returns the ID of the Consul agent that this one replaces, or "". With that ID the
// agent continues its node of a restored snapshot, and the node's sessions last.
func (d Dir) consulNodeID(log *slog.Logger) string {
	dir := datadir.Consul(d.Path)
	if dir == "" || datadir.Started(d.Path) { // then node-id was removed to get a new ID
		return ""
	}
	id, err := consuldir.NodeID(dir)
	if err != nil {
		log.Warn("Consul's node ID cannot be read, so this agent gets a new one", "err", err)
	}
	return id
}

// KeepID writes the ID, unless the file exists.
func (d Dir) KeepID(id string) error {
	if err := datadir.NodeID.In(d.Path).Save(id + "\n"); err != nil {
		return fmt.Errorf("keep the node ID: %w", err)
	}
	return nil
}

// SaveClusterID stores the cluster that this agent uses.
func (d Dir) SaveClusterID(id string) error {
	return datadir.ClusterID.In(d.Path).Save(id + "\n")
}

// ClusterID returns what SaveClusterID has stored, or "".
func (d Dir) ClusterID(log *slog.Logger) (id string) {
	_, _ = datadir.ClusterID.In(d.Path).Load(log, func(body []byte) error { // it is never refused
		id = strings.TrimRight(string(body), "\r\n")
		return nil
	})
	return id
}
