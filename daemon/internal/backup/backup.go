// Package backup saves verified snapshots on a schedule, and removes the oldest.
package backup

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"berth/internal/backoff"
	"berth/internal/datadir/disk"
	"berth/internal/signal"
	"berth/internal/text/plain"
)

// Config is the section backup of the configuration.
type Config struct {
	Directory string        `key:"directory" reload:"yes" doc:"directory for this server's scheduled snapshots; empty is off"`
	Interval  time.Duration `key:"interval" default:"1h" valid:"1s.." reload:"yes" doc:"interval between backups"`
	Keep      int           `key:"keep" default:"24" valid:"1.." reload:"yes" doc:"number of backups to keep"`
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
	// ClusterID fails with ErrNotCurrent while there is nothing worth saving.
	ClusterID() (string, error)
	Save(context.Context, io.Writer) error
	// Verify checks an archive as a restore would.
	Verify(io.Reader) error
}

const (
	retryInterval = time.Minute
	timeLayout    = "20060102T150405Z"
	suffix        = ".snap"
)

// Scheduler makes one server's backups.
type Scheduler struct {
	node     string
	source   Source
	log      *slog.Logger
	config   atomic.Pointer[Config]
	reloaded signal.Broadcast
	failure  atomic.Pointer[error]
	last     atomic.Int64 // Unix time of the newest backup
}

// New starts nothing.
func New(node string, c Config, source Source, log *slog.Logger) *Scheduler {
	s := &Scheduler{node: node, source: source, log: log}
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

// Run works until ctx ends.
func (s *Scheduler) Run(ctx context.Context) error {
	for {
		reloaded, c := s.reloaded.Wait(), s.config.Load()
		pause, err := s.step(ctx, c)
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, ErrNotCurrent): // a problem of its own, or a start
			pause = time.Second
		case err != nil:
			if s.Failure() == nil {
				s.log.Error("the scheduled backup failed, trying again", "err", err)
			}
			s.failure.Store(&err)
			pause = min(c.Interval, retryInterval)
		default:
			s.failure.Store(nil)
		}
		if backoff.SleepOr(ctx, pause, reloaded) != nil {
			return nil
		}
	}
}

// step makes a backup if one is due. The files are the schedule, so a restart neither skips one
// nor adds one.
func (s *Scheduler) step(ctx context.Context, c *Config) (pause time.Duration, err error) {
	if c.Directory == "" {
		return c.Interval, nil
	}
	mounts, _ := os.ReadFile("/proc/self/mountinfo") // without it nothing is known
	if isPrivateTmp(string(mounts), c.Directory) {
		return 0, fmt.Errorf("systemd deletes the unit's %s at each restart: use /var/backups/berth", c.Directory)
	}
	cluster, err := s.source.ClusterID()
	if err != nil {
		return 0, err
	}
	// A wiped server that starts an empty cluster gets another prefix, and so never removes the
	// backups that could restore the old one.
	prefix := fmt.Sprintf("berth-%s-%.8s-", url.PathEscape(s.node), cluster)
	set := series{c.Directory, prefix}
	times, err := set.list()
	if err != nil {
		return 0, explain(err, c.Directory)
	}
	now := time.Now().UTC().Truncate(time.Second)
	// Files from the future, after a wrong clock, neither delay nor push out new ones.
	times = slices.DeleteFunc(times, func(t time.Time) bool { return t.After(now) })
	if len(times) == 0 || now.Sub(times[len(times)-1]) >= c.Interval {
		if err := s.save(ctx, set, now); err != nil {
			return 0, explain(err, c.Directory)
		}
		times = append(times, now)
	}
	newest := times[len(times)-1]
	s.last.Store(newest.Unix())
	for _, old := range times[:max(0, len(times)-c.Keep)] {
		if err := os.Remove(set.path(old)); err != nil {
			return 0, fmt.Errorf("remove an old backup: %w", err)
		}
	}
	return max(time.Until(newest.Add(c.Interval)), time.Second/10), nil
}

// isPrivateTmp reports whether dir is in a directory that PrivateTmp= has mounted.
func isPrivateTmp(mountinfo, dir string) bool {
	for line := range strings.Lines(mountinfo) {
		const root, mountPoint = 3, 4 // see proc_pid_mountinfo(5)
		f := strings.Fields(line)
		if len(f) > mountPoint && strings.Contains(f[root], "/systemd-private-") &&
			strings.HasPrefix(filepath.Clean(dir)+"/", f[mountPoint]+"/") {
			return true
		}
	}
	return false
}

func explain(err error, dir string) error {
	if errors.Is(err, syscall.EROFS) {
		// With the dash, a directory that is missing does not keep the unit from starting.
		return fmt.Errorf("%w; under systemd, run `install -d -o berth %s`, add ReadWritePaths=-%s "+
			"with `systemctl edit berth`, and restart", err, plain.Operand(dir), dir)
	}
	return err
}

// save gives the file its name only after it has been read back and verified.
func (s *Scheduler) save(ctx context.Context, set series, now time.Time) error {
	partial := filepath.Join(set.dir, "."+set.prefix+"partial") // one name: a crash leaves one file
	_ = os.Remove(partial)
	f, err := os.OpenFile(partial, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer os.Remove(partial)
	defer f.Close()
	if err := s.source.Save(ctx, f); err != nil {
		return err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if err := s.source.Verify(bufio.NewReader(f)); err != nil {
		return fmt.Errorf("the new snapshot is corrupt: %w", err)
	}
	if err := disk.Commit(f, set.path(now), nil); err != nil {
		return err
	}
	s.log.Info("backup saved and verified", "file", set.path(now))
	return nil
}

// series are the backups of one server and cluster. Other files in the directory are left alone.
type series struct{ dir, prefix string }

func (s series) path(t time.Time) string {
	return filepath.Join(s.dir, s.prefix+t.Format(timeLayout)+suffix)
}

// list returns the times of the backups, the oldest first.
func (s series) list() (times []time.Time, err error) {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(s.dir)
	for _, e := range entries {
		stamp := strings.TrimSuffix(strings.TrimPrefix(e.Name(), s.prefix), suffix)
		if t, err := time.Parse(timeLayout, stamp); err == nil && e.Name() == filepath.Base(s.path(t)) {
			times = append(times, t)
		}
	}
	return times, err
}
