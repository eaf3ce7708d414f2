package backup

import (
	"bufio"
	"os"
	"time"

	"berth/internal/datadir/backupfile"
)

// rosterDelay lets hosts that join together share a backup.
const rosterDelay = time.Minute

// Content is what decides whether a backup is still good enough for a recovery.
type Content struct {
	Trust    string // a digest of the certificate authority and the gossip keys
	Roster   int64  // its serial, which rises when a host joins or moves
	ACLIndex uint64
	Restores uint64 // since the agent's start; 0 in an archive
}

// outdates reports whether a recovery from a backup with the former content would lock hosts out, or undo a restore.
func (c Content) outdates(former Content) bool {
	return c.Trust != former.Trust || c.Restores != former.Restores
}

// saved is the content of a backup.
type saved struct {
	Content
	path       string
	stale      bool // a restore may have followed it
	unreadable bool
}

// due returns when the next backup is needed. own has the newest first.
func (s *Scheduler) due(own []backupfile.File, now Content, interval time.Duration) time.Time {
	if len(own) == 0 {
		return time.Time{}
	}
	newest := own[0]
	if s.saved.path != newest.Path {
		s.saved = s.recall(newest.Path, now)
	}
	switch {
	case s.saved.stale, s.saved.unreadable, now.outdates(s.saved.Content):
		interval = pollInterval
	case now.Roster != s.saved.Roster:
		interval = min(interval, rosterDelay)
	}
	return newest.Time.Add(interval)
}

// recall reads a backup of an earlier run, which may have ended between a change and its backup. A restore leaves no
// mark of its own, but moves the index of access control if hosts have tokens.
func (s *Scheduler) recall(path string, now Content) saved {
	content, err := s.read(path)
	content.Restores = now.Restores
	return saved{Content: content, path: path, stale: content.ACLIndex != now.ACLIndex, unreadable: err != nil}
}

func (s *Scheduler) read(path string) (Content, error) {
	f, err := os.Open(path)
	if err != nil {
		return Content{}, err
	}
	defer func() { _ = f.Close() }()
	return s.source.Read(bufio.NewReader(f))
}
