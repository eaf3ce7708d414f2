package watcher

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"berth/internal/host/filewatch"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/resolvconf"
)

// watchSettle is how long there must be no further change: programs replace a file in several steps.
const watchSettle = 500 * time.Millisecond

// Files are restored at most reassertMost times within reassertSpan.
const (
	reassertMost = 3
	reassertSpan = time.Hour
)

// Hijack says that another program changed a file that install had written.
type Hijack struct {
	Path string // the file
	By   string // which program may have done it, as far as the file tells
	// Reassert writes the file again as install wrote it. It may be called within onHijack. After three times within an hour
	// it fails, so that two programs do not overwrite the file for ever.
	Reassert func() error
}

// ReportHijacks calls onHijack each time another program changes a file that install wrote, until ctx ends. path is the record
// (RecordFile), which may be made later. onHijack runs on the goroutine of ReportHijacks.
func ReportHijacks(ctx context.Context, path string, onHijack func(Hijack)) {
	h := &hostdns.Host{Root: strings.TrimSuffix(path, hostdns.RecordFile)}
	w := &reporter{h: h, path: path, report: onHijack, seen: map[string]string{}, now: time.Now}
	if probe.InContainer(w.h) {
		<-ctx.Done()
		return
	}
	filewatch.Watcher{Paths: w.files, Look: w.check, Settle: watchSettle, Poll: 10 * time.Second}.Run(ctx)
}

type reporter struct {
	h      *hostdns.Host
	path   string
	report func(Hijack)
	seen   map[string]string // path -> the change that was reported last; "": as installed
	now    func() time.Time

	mu    sync.Mutex // guards times
	times []time.Time
}

// files are the record and the files that it names.
func (w *reporter) files() []string {
	files := []string{w.path}
	for _, c := range w.record().Files() {
		files = append(files, w.h.Path(c.Path))
	}
	return files
}

// record is empty while there is no installation, or an unfinished one.
func (w *reporter) record() *record.Record {
	r, err := record.Read(w.path)
	if err != nil || r.Phase == record.PhaseApplying {
		return new(record.Record)
	}
	return r
}

// check compares the files with the record once.
func (w *reporter) check() {
	r := w.record()
	if len(r.Changes) == 0 {
		clear(w.seen)
	}
	for _, c := range r.Files() {
		now, err := hostfile.Read(w.h.Path(c.Path))
		if err != nil {
			continue // until the next check
		}
		picture := ""
		if c.Difference(now) != "" {
			picture = now.Kind + now.Target + hostfile.Hash(now.Data)
		}
		if picture != "" && c.Path == hostdns.ResolvConfPath && w.awaitsRepair() {
			continue
		}
		if w.seen[c.Path] == picture {
			continue
		}
		w.seen[c.Path] = picture
		if picture != "" {
			w.report(Hijack{Path: c.Path, By: w.culprit(c.Path, now), Reassert: func() error { return w.reassert(c) }})
		}
	}
}

// awaitsRepair reports whether resolv.conf has changed so recently that Run may still repair it.
func (w *reporter) awaitsRepair() bool {
	st, err := os.Lstat(w.h.Path(hostdns.ResolvConfPath))
	return w.h.Exists(hostdns.WatchDir) && (err != nil || time.Since(st.ModTime()).Abs() < incompleteWait+2*poll)
}

// culprit guesses which program wrote the file.
func (w *reporter) culprit(path string, now hostfile.Entry) string {
	switch {
	case now.Kind == hostfile.Absent:
		return "it is gone"
	case now.Kind == hostfile.Symlink:
		return "it is a link to " + now.Target
	}
	if c := resolvconf.Parse(now.Data).Comment; c != "" && path == hostdns.ResolvConfPath {
		return "its first comment says: " + c
	}
	return "unknown"
}

func (w *reporter) reassert(c record.Change) error {
	w.mu.Lock()
	now := w.now()
	w.times = slices.DeleteFunc(w.times, func(t time.Time) bool { return now.Sub(t) >= reassertSpan })
	if len(w.times) >= reassertMost {
		w.mu.Unlock()
		return hostdns.ErrReassertLimit
	}
	w.times = append(w.times, now)
	w.mu.Unlock()
	if err := w.h.MakeDir(c.Path); err != nil {
		return err
	}
	return c.After.Put(w.h.Path(c.Path))
}
