package backup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/datadir/backupfile"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
)

// server runs a scheduler on the fake clock, which starts at midnight.
type server struct {
	*Scheduler
	t        *testing.T
	dir      string
	src      *source
	capacity int64 // of the disk, less other programs' files
	stop     func()
}

func newServer(t *testing.T) *server {
	return &server{t: t, dir: t.TempDir(), src: &source{cluster: "old"}, capacity: 1 << 40}
}

func (s *server) start(keep int) {
	s.Scheduler = New("n", Config{Directory: s.dir, Interval: time.Hour, Keep: keep}, s.src, testutil.Logger(s.t))
	free := s.capacity
	s.space = func(dir string) (_, total uint64, _ error) {
		files, err := backupfile.List(dir)
		left := free
		for _, f := range files {
			left -= f.Size
		}
		return uint64(max(left, 0)), 10_000, err
	}
	s.stop = signal.Start(s.t.Context(), func(ctx context.Context) { _ = s.Run(ctx) })
	synctest.Wait()
}

// has compares the clusters and times of the backups after a while.
func (s *server) has(after time.Duration, want string) {
	s.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	files, err := backupfile.List(s.dir)
	testutil.NoError(s.t, err)
	var got []string
	for _, f := range slices.Backward(files) {
		got = append(got, strings.TrimPrefix(f.Cluster+f.Time.Format("-15:04:05"), "old-"))
	}
	testutil.Equal(s.t, strings.Join(got, " "), want)
}

func TestScheduler_FollowsChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.start(24)
		want := "00:00:00"
		s.has(0, want)
		for _, step := range []struct {
			to    Content
			down  bool // the agent, during the change
			added string
		}{
			{to: Content{Trust: "new"}, added: " 00:00:01"}, // in the second of the first
			{to: Content{Trust: "new", Roster: 1}, added: " 00:01:01"},
			{to: Content{Trust: "new", Roster: 1, Restores: 1}, added: " 00:01:21"},
			{to: Content{Trust: "new", Roster: 1}, down: true},
			{to: Content{Trust: "third", Roster: 1}, down: true, added: " 00:02:40"},
			{to: Content{Trust: "third", Roster: 1, ACLIndex: 7}, down: true, added: " 00:03:20"},
			{to: Content{Trust: "third", Roster: 1, ACLIndex: 8}},
		} {
			if step.down {
				s.stop()
			}
			if s.src.content.Store(&step.to); step.down {
				s.start(24)
			}
			want += step.added
			s.has(40*time.Second, want)
		}
		s.stop()
	})
}

func TestScheduler_ReplacesACorruptBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		name := backupfile.SeriesOf("n", "old").Name(time.Now())
		testutil.NoError(t, os.WriteFile(filepath.Join(s.dir, name), nil, 0o600))
		s.start(24)
		s.has(time.Minute, "00:00:00 00:00:01")
		s.stop()
	})
}

func TestScheduler_ABurstLeavesOlderBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.start(4)
		s.has(3*time.Hour, "00:00:00 01:00:00 02:00:00 03:00:00")
		for i := range 30 {
			s.src.content.Store(&Content{Trust: fmt.Sprint(i)})
			time.Sleep(10 * time.Second)
			synctest.Wait()
		}
		s.has(0, "02:00:00 03:00:00 03:04:41 03:04:51")
		s.stop()
	})
}

func TestScheduler_LeavesSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.src.size.Store(1000)
		again := func(capacity int64) {
			s.stop()
			s.capacity = capacity
			s.start(24)
		}
		s.capacity = 6500
		s.start(24)
		s.has(4*time.Hour, "02:00:00 03:00:00 04:00:00")

		s.stop()
		s.src.cluster = "new" // the server was wiped
		s.start(24)
		s.has(2*time.Hour, "04:00:00 new-05:00:00 new-06:00:00")
		testutil.NoError(t, s.Failure())

		again(4000) // another program has taken space
		s.has(time.Hour, "04:00:00 new-05:00:00 new-06:00:00")
		if err := s.Failure(); err == nil || !strings.Contains(err.Error(), "free some space") {
			t.Errorf("got %v, want a skipped backup", err)
		}

		again(6500)
		s.has(0, "04:00:00 new-06:00:00 new-07:00:00")
		s.src.size.Store(2000) // it turns out too large only while it is written
		s.has(time.Hour, "04:00:00 new-07:00:00")
		if s.Failure() == nil {
			t.Error("a skipped backup is no failure")
		}
		s.stop()
	})
}
