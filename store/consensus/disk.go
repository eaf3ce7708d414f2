package consensus

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"berth/internal/signal"
)

// storage has raft's files: the log, the term and the vote, and the snapshots. A server in memory has a nil storage, and
// nothing from before its start.
type storage struct {
	votes
	opt Options
	lib hclog.Logger // for raft's libraries

	snaps   *snapshots
	opened  []raft.Server // the configuration in the files at the start
	refused sync.Once     // a vote; the log says so once

	mu       sync.RWMutex // guards the next three; held for writing while the log is opened again
	w        *wal.WAL
	failed   bool
	unsynced uint64 // the first entry of an append that failed, until it is removed; else 0

	written signal.Broadcast // fires after each write of entries, and when a batch was refused
}

var (
	_ raft.LogStore          = (*storage)(nil)
	_ raft.MonotonicLogStore = (*storage)(nil)
)

// damageError names a file that cannot be used, and the reason.
type damageError struct {
	File  string
	Entry uint64 // of the log; 0: it is not about one
	Why   error
}

func (d *damageError) Error() string {
	if d.Entry == 0 {
		return fmt.Sprintf("%s is damaged: %v", d.File, d.Why)
	}
	return fmt.Sprintf("%s is damaged: log entry %d: %v", d.File, d.Entry, d.Why)
}

func (d *damageError) Unwrap() error { return d.Why }

// acceptLoss is a file that an operator creates on a server without others, so that it goes on with the rest of its log.
const acceptLoss = "accept-loss"

// peersFile is a file in which an operator lists the servers that are left of a cluster.
const peersFile = "peers.json"

// openStorage opens a server's files and checks all of them. If they are damaged and there are other servers, it moves the
// files aside, and the other servers send their data; missing says how much this server lacks. For a server without others
// the error names the file and the remedy.
func openStorage(o Options) (*storage, error) {
	d := &storage{opt: o, lib: newLibLogger(o.Logger, "raft"), votes: votes{dir: o.Dir, log: o.Logger, ending: make(chan struct{})}}
	err := d.open()
	if damage := new(damageError); errors.As(err, &damage) {
		err = d.mend(damage)
	}
	if err != nil {
		_ = d.Close()
		return nil, err
	}
	return d, nil
}

func (d *storage) open() error {
	if err := os.MkdirAll(d.path("wal"), 0o700); err != nil {
		return fmt.Errorf("raft directory: %w", err)
	}
	_ = os.Chmod(d.path(""), 0o700) // all tokens are in there, and a copy may have opened it for others; fails on a disk that is read-only
	if err := d.openRecord(); err != nil {
		return err
	}
	var err error
	if d.snaps, err = openSnapshots(d); err != nil {
		return err
	}
	if err := d.openLog(); err != nil {
		return d.openFailed(err)
	}
	return d.check()
}

// openFailed separates damage from a disk that is full or read-only.
func (d *storage) openFailed(err error) error {
	if notDamage(err) {
		return fmt.Errorf("open the raft log in %s: %w", d.path("wal"), err)
	}
	return &damageError{File: d.path("wal"), Why: err}
}

func (d *storage) path(elem ...string) string {
	return filepath.Join(append([]string{d.opt.Dir}, elem...)...)
}

// openRecord opens the record. It makes one for a new server, or from the files of an older version.
func (d *storage) openRecord() (err error) {
	if d.rec != nil {
		return nil
	}
	if d.rec, err = openRecord(d.opt.Dir); errors.Is(err, errNewerFormat) || notDamage(err) {
		return err
	} else if err != nil {
		return &damageError{File: d.path(recordName), Why: err}
	}
	if d.rec == nil {
		fa, err := readOldMeta(d.path("wal"))
		if err != nil {
			return &damageError{File: d.path("wal", oldMeta), Why: err}
		}
		if fa == nil {
			if found := d.found(); found != "" {
				return &damageError{File: d.path(recordName), Why: fmt.Errorf("the file is missing, though there is %s", found)}
			}
			fa = &facts{New: true}
		}
		fa.ID = d.opt.ID
		if d.rec, err = createRecord(d.opt.Dir, *fa); err != nil {
			return fmt.Errorf("data directory %s cannot be written: %w", d.opt.Dir, err)
		}
	}
	if err := d.owned(); err != nil {
		return err
	}
	return retireOldMeta(d.path("wal"))
}

// owned refuses the files of a server with another ID, unless other servers can add this one to their cluster.
func (d *storage) owned() error {
	f, _ := d.rec.now()
	if f.ID == d.opt.ID || d.opt.ID == "" { // Salvage reads any server's files
		return nil
	}
	if f.Others == 0 && !f.New {
		return fmt.Errorf("%s belongs to the server with the node ID %s, but this server has %s; perhaps the file node-id was lost: then "+
			"start this server once with -node-id %s", d.opt.Dir, f.ID, d.opt.ID, f.ID)
	}
	return d.rec.change(func(f *facts) { f.ID = d.opt.ID })
}

// found returns a file that only a server that has been in a cluster has, or "".
func (d *storage) found() string {
	for _, pattern := range []string{"wal/*.wal", "snapshots/*-*-*"} {
		files, _ := filepath.Glob(d.path(pattern)) // the pattern is well-formed
		for _, f := range files {
			if !strings.HasSuffix(f, ".tmp") {
				return f
			}
		}
	}
	return ""
}

// Close closes the files.
func (d *storage) Close() error {
	var errs []error
	if d.snaps != nil {
		d.snaps.close()
	}
	if d.w != nil {
		errs = append(errs, d.w.Close())
	}
	if d.rec != nil {
		errs = append(errs, d.rec.f.Close())
	}
	return errors.Join(errs...)
}

// committed is the last entry that is surely committed. A single server commits everything that it writes.
func (d *storage) committed() uint64 {
	if d == nil {
		return 0
	}
	f, r := d.rec.now()
	if f.Others == 0 && f.missing() == (Position{}) {
		return r.last.Index
	}
	return min(r.committed, r.last.Index)
}

// commit records that entries up to index are committed, for the next start.
func (d *storage) commit(index uint64) {
	if d != nil {
		d.rec.commit(index)
	}
}

// restore runs an operator's restore. The library writes the restored state to this server's disk before the other servers
// have it. If the server ends or loses its leadership in between, it must not go on with a state that no other server has.
// So the restore is recorded before it begins; see check.
func (d *storage) restore(restore func() error) error {
	if d == nil {
		return restore()
	}
	_, r := d.rec.now()
	if err := d.rec.change(func(f *facts) { f.Restoring = &r.last }); err != nil {
		return err
	}
	before := d.snaps.made.Load()
	err := restore()
	if f, _ := d.rec.now(); err != nil && f.Others > 0 && d.snaps.made.Load() != before {
		d.opt.Fatal(fmt.Errorf("the restore of a snapshot was cut short: %w: this server ends; at its next start the other servers send their data", err))
	}
	return errors.Join(err, d.rec.change(func(f *facts) { f.Restoring = nil }))
}
