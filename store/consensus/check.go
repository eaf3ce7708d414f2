package consensus

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/segment"
)

var (
	errCutShort = errors.New("the restore of a snapshot was cut short")
	errGoesOn   = errors.New("the log goes on after a write that is damaged")
)

// check reads all files once. It checks that snapshots and log are undamaged, that nothing is missing between them, and that
// they reach as far as they once did.
func (d *storage) check() error {
	snap, servers, err := d.snaps.check()
	if err != nil {
		return err
	}
	conf := &newestConfiguration{servers, snap}
	first, last, err := d.ends()
	if err != nil {
		return err
	}
	if _, r := d.rec.now(); last < snap.Index && r.last.Index > snap.Index { // corruption has hidden the rest of a segment
		return d.gap(snap.Index+1, fmt.Errorf("the log ends at %d, but %d entries had been written", last, r.last.Index))
	}
	if last < max(snap.Index, 1) && d.hidesOlderWrites(last) { // readLog would not look at this log
		return errors.Join(d.gap(snap.Index+1, errGoesOn), conf.record(d))
	}
	if last > 0 && d.superseded(snap, first, last) {
		// A crash came between the writing of a snapshot and the removal of the log before it.
		if err := d.dropLog(); err != nil {
			return fmt.Errorf("remove the log before snapshot %d: %w", snap.Index, err)
		}
		first, last = 0, 0
	}
	if first > snap.Index+1 {
		return d.gap(snap.Index+1, fmt.Errorf("the log begins at %d, and there is no snapshot of what was before", first))
	}
	end := snap
	if last > 0 {
		if end, err = d.readLog(first, last, conf); err != nil {
			if f, _ := d.rec.now(); f.SumsFrom == 0 { // an older version did not note whether there are others
				err = errors.Join(err, conf.record(d))
			}
			return err
		}
	}
	if err := d.compare(snap, end, conf); err != nil {
		return err
	}
	if bad := d.snaps.damaged; bad != nil {
		kept, err := d.moveAway(filepath.Join("snapshots", bad.id))
		d.opt.Logger.Warn("a raft snapshot is damaged and was set aside: the one before and the log take its place",
			"file", bad.File, "damage", bad.Why, "kept", kept, "err", err)
	}
	return nil
}

// hidesOlderWrites reports whether corruption has cut the newest file of a version without a record. last is the
// last entry that can be read.
func (d *storage) hidesOlderWrites(last uint64) bool {
	f, _ := d.rec.now()
	if f.SumsFrom != 0 || f.New {
		return false
	}
	tail := f.Log.Segments[len(f.Log.Segments)-1]
	found, err := scanFile(d.path("wal"), tail, tail.BaseIndex, last, true)
	return err != nil || found.bad > 0
}

// dropLog removes all entries. DeleteRange would keep a log that corruption has cut before its first entry.
func (d *storage) dropLog() error {
	if err := d.emptied(); err != nil {
		return err
	}
	if err := errors.Join(d.w.Close(), d.rec.change(func(f *facts) { f.Log.Segments = nil })); err != nil {
		return err
	}
	return d.openLog() // which deletes the files that are not listed
}

// readLog checks all entries. It returns the position of the last one and the newest list of servers.
func (d *storage) readLog(first, last uint64, conf *newestConfiguration) (end Position, err error) {
	f, _ := d.rec.now()
	var e raft.Log
	for n, s := range f.Log.Segments {
		from, to := max(s.BaseIndex, first), last
		if n+1 < len(f.Log.Segments) {
			to = min(s.MaxIndex, last)
		}
		beyond := f.SumsFrom == 0 && to == last // else the writes after the last entry were cut off on purpose
		found, err := scanFile(d.path("wal"), s, from, to, beyond)
		if err != nil {
			return end, d.gap(from, err)
		}
		look := append(found.lists, to)
		if found.bad > 0 { // entries of this version say themselves whether they are damaged
			look = nil
			for i := from; i <= to; i++ {
				look = append(look, i)
			}
		}
		for _, i := range look {
			if i < from || i > to {
				continue
			}
			if err := d.getLog(i, &e); err != nil {
				return end, d.gap(i, err)
			}
			if found.bad > 0 && i >= found.bad && (f.SumsFrom == 0 || i < f.SumsFrom) {
				return end, d.gap(i, errSum)
			}
			end = Position{e.Term, i}
			if e.Type == raft.LogConfiguration && (conf.servers == nil || i > conf.at.Index) {
				if err := configuration(e.Data, &conf.servers); err != nil {
					return end, d.gap(i, err)
				}
				conf.at = end
			}
		}
		if beyond && found.bad > last {
			return end, d.gap(found.bad, errGoesOn)
		}
	}
	return end, nil
}

// compare compares what was read with the record.
func (d *storage) compare(snap, end Position, conf *newestConfiguration) error {
	f, r := d.rec.now()
	if f.Restoring != nil {
		if d.filledByOthers() && snap.Index > f.Restoring.Index && r.committed <= snap.Index {
			return &damageError{File: d.path("snapshots"), Why: errCutShort}
		}
		if err := d.rec.change(func(f *facts) { f.Restoring = nil }); err != nil {
			return err
		}
	}
	if end.Index < r.last.Index {
		return d.gap(end.Index+1, fmt.Errorf("the log ends at %d, but %d entries had been written", end.Index, r.last.Index))
	}
	if end == (Position{}) && f.Missing == end && f.Stable[keyVoteCandidate] == nil {
		// The first start was cut short between term and configuration; raft would never begin again.
		if err := d.rec.change(func(f *facts) { f.Stable = nil }); err != nil {
			return err
		}
	}
	if f.SumsFrom == 0 { // the first start of this version
		if err := d.rec.change(func(f *facts) { f.SumsFrom = end.Index + 1 }); err != nil {
			return err
		}
	}
	if end != r.last {
		d.rec.extend(end)
	}
	if err := conf.record(d); !readOnly(err) { // else the server only answers from its files
		return err
	}
	return nil
}

// newestConfiguration is the last list of servers in a snapshot or in the log.
type newestConfiguration struct {
	servers *raft.Configuration // nil: there is none
	at      Position
}

func (c *newestConfiguration) record(d *storage) error {
	if c.servers == nil {
		return nil
	}
	d.opened = c.servers.Servers
	return d.configured(*c.servers, c.at)
}

// superseded tells whether a snapshot has replaced the whole log.
func (d *storage) superseded(snap Position, first, last uint64) bool {
	if last < snap.Index {
		return true
	}
	var e raft.Log
	return snap.Index >= first && d.getLog(snap.Index, &e) == nil && e.Term != snap.Term
}

func (d *storage) ends() (first, last uint64, err error) {
	if first, err = d.FirstIndex(); err == nil {
		last, err = d.LastIndex()
	}
	if err != nil {
		return 0, 0, fmt.Errorf("read the raft log in %s: %w", d.path("wal"), err)
	}
	return first, last, nil
}

// gap returns the damage of a log that lacks entries from a given one on. If a damaged snapshot had that entry, gap names the
// snapshot.
func (d *storage) gap(entry uint64, why error) error {
	if bad := d.snaps.damaged; bad != nil && entry <= bad.upTo {
		return &damageError{File: bad.File, Entry: entry, Why: bad.Why}
	}
	file := d.path("wal")
	f, _ := d.rec.now()
	for _, s := range slices.Backward(f.Log.Segments) {
		file = d.path("snapshots") // which have what was before the log
		if s.MinIndex <= entry {
			file = d.path("wal", segment.FileName(s))
			break
		}
	}
	return &damageError{File: file, Entry: entry, Why: why}
}

// configuration decodes the servers of the cluster. The library panics if the data are damaged.
func configuration(b []byte, into **raft.Configuration) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("it has no list of servers: %v", p)
		}
	}()
	c := raft.DecodeConfiguration(b)
	*into = &c
	return nil
}
