package consensus

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	wal "github.com/hashicorp/raft-wal"

	"berth/internal/datadir/disk"
)

// mend moves damaged files aside if there are other servers. If the operator accepts the loss, it goes on with the rest of the
// log. Otherwise it returns the damage and the remedies.
func (d *storage) mend(damage *damageError) error {
	if d.rec != nil && d.filledByOthers() {
		return d.setAside(damage)
	}
	if _, err := os.Stat(d.path(acceptLoss)); err == nil && damage.Entry > 1 {
		return d.goOnWithout(damage)
	}
	remedy := ""
	if damage.Entry > 1 {
		remedy = fmt.Sprintf("; or create the file %s to go on with the entries before %d", d.path(acceptLoss), damage.Entry)
	}
	return fmt.Errorf("%w: if there are other servers, move the whole data directory away, and they will send their data; if there are "+
		"none, run `berth recover FILE` with a backup, or put back a copy of the directory%s", damage, remedy)
}

// filledByOthers tells whether there are other servers that can send their data.
func (d *storage) filledByOthers() bool {
	f, _ := d.rec.now()
	_, err := os.Stat(d.path(peersFile))
	return f.Others > 0 && errors.Is(err, fs.ErrNotExist)
}

// setAside moves log and snapshots into another folder and starts with none. Term and vote stay.
func (d *storage) setAside(damage *damageError) error {
	kept, err := d.moveAway("wal", "snapshots")
	if err != nil {
		return fmt.Errorf("%w: the files could not be set aside: %w", damage, err)
	}
	f, r := d.rec.now()
	lacks := r.last
	if lacks.Before(f.Missing) {
		lacks = f.Missing
	}
	// An older version did not note how far the log went.
	if err := d.restart(func(next *facts) { next.Missing, next.New = lacks, f.New || lacks == Position{} }); err != nil {
		return err
	}
	d.opt.Logger.Error("this server's raft files are damaged: they were set aside, and the other servers send their data; "+
		"until then it does not lead, and votes only for a server that has all it had", "damage", damage, "kept", kept)
	return d.open()
}

// restart makes the record that of an empty log, after the files were moved. lost records what the server lacks now.
func (d *storage) restart(lost func(*facts)) error {
	if d.w != nil {
		_ = d.w.Close() // its files are elsewhere now
	}
	// In this order a crash leaves a record that is ahead of the log, and the next start sets the empty log aside too.
	err := d.rec.change(func(f *facts) {
		*f = facts{ID: f.ID, Stable: f.Stable, Others: f.Others, Partner: f.Partner, Shared: f.Shared, SumsFrom: 1}
		lost(f)
	})
	if err != nil {
		return err
	}
	return d.rec.cut(Position{})
}

const damagedPrefix = "damaged-"

// moveAway moves damaged files into a new folder. It removes older such folders, unless this server still lacks their data.
func (d *storage) moveAway(names ...string) (folder string, err error) {
	if !d.lacksEntries() {
		for _, f := range d.dirs(damagedPrefix) {
			_ = os.RemoveAll(f) // what cannot be removed stays
		}
	}
	return d.moveInto(damagedPrefix, names...)
}

// moveInto moves files into a new folder, whose name is the prefix and the time.
func (d *storage) moveInto(prefix string, names ...string) (folder string, err error) {
	folder = d.path(prefix + time.Now().UTC().Format("20060102T150405.000"))
	if err := os.Mkdir(folder, 0o700); err != nil {
		return "", err
	}
	// The record is needed here, and goes with the log when that is put back.
	record, err := os.ReadFile(d.path(recordName))
	if err == nil {
		err = os.WriteFile(filepath.Join(folder, recordName), record, 0o600)
	}
	if err != nil {
		return "", err
	}
	for _, name := range names {
		if err := os.Rename(d.path(name), filepath.Join(folder, filepath.Base(name))); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	return folder, disk.SyncDir(d.opt.Dir)
}

// dirs lists the folders that moveInto has made with a prefix, oldest first.
func (d *storage) dirs(prefix string) (all []string) {
	entries, _ := os.ReadDir(d.opt.Dir) // the record is open in there
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			all = append(all, d.path(e.Name()))
		}
	}
	return all
}

// kept returns the folder with this server's data from before the damage while the data are still missing here, else "".
func (d *storage) kept() string {
	if all := append(d.dirs(damagedPrefix), d.dirs(divergedPrefix)...); len(all) > 0 && d.lacksEntries() {
		return all[0]
	}
	return ""
}

// goOnWithout cuts the log before a damaged entry.
func (d *storage) goOnWithout(damage *damageError) error {
	last, err := d.LastIndex()
	if err != nil {
		return err
	}
	end := d.positionOf(damage.Entry - 1)
	if err := d.rec.cut(end); err != nil {
		return err
	}
	if last >= damage.Entry {
		if err := d.write(func(w *wal.WAL) error { return w.DeleteRange(damage.Entry, last) }); err != nil {
			return fmt.Errorf("%w: cut the log before it: %w", damage, err)
		}
	}
	if f, _ := d.rec.now(); f.SumsFrom == 0 { // what an older version wrote ends here
		if err := d.rec.change(func(f *facts) { f.SumsFrom = damage.Entry }); err != nil {
			return err
		}
		d.failed = true // the next write opens the log again, since the newest file may seem full
	}
	d.opt.Logger.Error("the end of the raft log was lost, as an operator accepted", "damage", damage, "last_entry", end.Index)
	if err := d.check(); err != nil {
		return err
	}
	return os.Remove(d.path(acceptLoss))
}
