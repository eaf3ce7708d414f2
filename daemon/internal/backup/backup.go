// Package backup saves verified snapshots on a schedule and after important changes, and removes old ones.
package backup

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"berth/internal/apitypes"
	"berth/internal/backoff"
	"berth/internal/datadir/backupfile"
	"berth/internal/datadir/disk"
	"berth/internal/signal"
)

// Config is the section backup of the configuration.
type Config struct {
	Directory string        `key:"directory" unset:"off, but berth init sets it on servers" weak:"zz-init.yaml" reload:"yes" doc:"directory for this server's scheduled snapshots; empty is off"`
	Interval  time.Duration `key:"interval" default:"1h" valid:"1s.." reload:"yes" doc:"interval between backups"`
	Keep      int           `key:"keep" default:"24" valid:"1.." reload:"yes" doc:"number of backups to keep, if the disk has space"`
	KeepDaily int           `key:"keep_daily" valid:"0.." reload:"yes" doc:"number of days for which each day's first backup is kept, in addition to backup.keep"`
}

// Validate refuses what would do harm: without a pause, new backups replace all others at once.
func (c *Config) Validate() (err error) {
	if c.Interval == 0 {
		err = errors.New("backup.interval is 0: for no backups, leave backup.directory empty")
	}
	if c.Directory != "" && !filepath.IsAbs(c.Directory) {
		err = errors.Join(err, fmt.Errorf("backup.directory %q is relative: write the whole path, "+
			"such as /var/backups/berth", c.Directory))
	}
	return err
}

// ErrNotCurrent says that the server may lack data, so that a backup could push out better ones.
var ErrNotCurrent = errors.New("this server has no leader, or is behind it")

// Source is the server whose state is saved.
type Source interface {
	ClusterID() string
	// Now reads the wall clock.
	Now() time.Time
	// Content fails with ErrNotCurrent while there is nothing worth saving.
	Content() (Content, error)
	// Save writes an archive with a number from backupfile.NextSequence.
	Save(w io.Writer, sequence int64) error
	// Verify checks an archive as a restore would.
	Verify(io.Reader) error
	// Read returns the content of an archive.
	Read(io.Reader) (Content, error)
}

const (
	retryInterval = time.Minute
	pollInterval  = time.Second // the file names have no finer times
)

// Scheduler makes one server's backups.
type Scheduler struct {
	node     string
	source   Source
	log      *slog.Logger
	space    func(dir string) (free, total uint64, err error)
	config   atomic.Pointer[Config]
	reloaded signal.Broadcast
	failure  atomic.Pointer[error]
	last     atomic.Int64 // Unix time of the newest backup
	saved    saved        // for Run only
}

// New starts nothing.
func New(node string, c Config, source Source, log *slog.Logger) *Scheduler {
	s := &Scheduler{node: node, source: source, log: log, space: disk.Space}
	s.Configure(c)
	return s
}

// Configure replaces the configuration.
func (s *Scheduler) Configure(c Config) {
	s.config.Store(&c)
	s.reloaded.Fire()
}

// Failure says why the last attempt failed; nil if it did not.
func (s *Scheduler) Failure() error {
	if err := s.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Last is the Unix time of the newest backup; 0 if there is none.
func (s *Scheduler) Last() int64 { return s.last.Load() }

// Status reports whether a directory is configured, and the time of the newest backup.
func (s *Scheduler) Status() apitypes.Backup {
	out := apitypes.Backup{Node: s.node, Enabled: s.config.Load().Directory != ""}
	if last := s.Last(); last != 0 {
		out.Last = time.Unix(last, 0).UTC()
	}
	return out
}

// Run works until ctx ends.
func (s *Scheduler) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		reloaded, c := s.reloaded.Wait(), s.config.Load()
		if c.Directory == "" {
			s.failure.Store(nil)
			signal.Await(ctx, reloaded)
			continue
		}
		content, notCurrent := s.source.Content()
		next, err := s.step(c, content, notCurrent)
		switch {
		case ctx.Err() != nil:
		case errors.Is(err, ErrNotCurrent): // a problem of its own, or a start
			_ = backoff.SleepOr(ctx, pollInterval, reloaded)
		case err != nil:
			if err = explain(err, c.Directory); s.Failure() == nil {
				s.log.Error("the scheduled backup failed, trying again", "err", err)
			}
			s.failure.Store(&err)
			_ = backoff.SleepOr(ctx, min(c.Interval, retryInterval), reloaded)
		default:
			s.failure.Store(nil)
			s.await(ctx, next, content, reloaded)
		}
	}
	return nil
}

// await returns at next, or earlier if the content or the configuration changes, or the clock is set back.
func (s *Scheduler) await(ctx context.Context, next time.Time, seen Content, reloaded <-chan struct{}) {
	for {
		pause := min(max(next.Sub(s.source.Now()), pollInterval/10), pollInterval)
		if backoff.SleepOr(ctx, pause, reloaded) != nil || signal.Closed(reloaded) {
			return
		}
		if now := s.source.Now(); !now.Before(next) || now.Unix() < s.Last() {
			return
		}
		if now, err := s.source.Content(); err != nil || now.outdates(seen) || now.Roster != seen.Roster {
			return
		}
	}
}

// step makes a backup if one is due, and returns the time of the next. The files are the schedule, so a restart neither
// skips one nor adds one. A clock that jumps either way adds one, so the newest has the right date once the clock is right.
func (s *Scheduler) step(c *Config, content Content, notCurrent error) (next time.Time, err error) {
	now := s.source.Now().UTC().Truncate(time.Second)
	// A wiped server that starts an empty cluster begins another series, which leaves it the backups of the old one.
	shelf, err := openShelf(c.Directory, backupfile.SeriesOf(s.node, s.source.ClusterID()), now)
	if err != nil {
		return next, err
	}
	if i := slices.IndexFunc(shelf.own, func(f backupfile.File) bool { return !f.Time.After(now) }); i >= 0 {
		s.last.Store(shelf.own[i].Time.Unix()) // a date in the future would hide that backups fail
	}
	if notCurrent != nil {
		return next, notCurrent
	}
	if next = s.due(shelf.own, content, c.Interval); !now.Before(next) || shelf.own[0].Time.After(now) {
		if shelf.has(now) { // the clock passes this second again
			return now.Add(pollInterval), nil
		}
		if s.saved.unreadable { // any other may be the last good one
			shelf.spare = nil
		}
		if err := s.save(shelf, now); err != nil {
			return next, err
		}
		s.last.Store(now.Unix())
		s.saved, next = saved{path: shelf.own[0].Path, Content: content}, now.Add(c.Interval)
	}
	shelf.exemptDaily(c.Keep, c.KeepDaily)
	return next, shelf.prune(c.Keep, c.Interval)
}

// save gives the file its name only after it has been read back and verified.
func (s *Scheduler) save(shelf *shelf, now time.Time) error {
	f, err := shelf.create()
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	defer func() { _ = f.Close() }()
	if err := s.source.Save(&boundedWriter{file: f, shelf: shelf, space: s.space, log: s.log}, shelf.sequence); err != nil {
		return err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if err := s.source.Verify(bufio.NewReader(f)); err != nil {
		return fmt.Errorf("%w: %w", errUnverified, err)
	}
	if err := shelf.add(f, now); err != nil {
		return err
	}
	s.log.Debug("backup saved and verified", "file", shelf.own[0].Path)
	return nil
}
