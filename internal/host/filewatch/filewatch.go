// Package filewatch notices when files may have changed.
package filewatch

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/fsnotify/fsnotify"
)

// Watcher calls a function when files may have changed, and at an interval.
type Watcher struct {
	// Paths returns the files to watch, or their folders. It is called again before each wait.
	Paths func() []string
	// Look is called at the start, after changes, and every Poll. It must find out whether a file has changed.
	Look func()
	// Settle is how long no other change may follow before Look is called, since files are written in several steps.
	Settle time.Duration
	// Poll is the interval of Look without changes. Bind mounts and network file systems do not report changes.
	Poll time.Duration
}

// Run watches until ctx ends and calls Paths and Look on its goroutine. It watches the folders of the files, since a file may
// be replaced by a rename. Without inotify it only polls.
func (w Watcher) Run(ctx context.Context) {
	events, failures := make(<-chan fsnotify.Event), make(<-chan error)
	fs, err := fsnotify.NewWatcher()
	if err == nil {
		defer fs.Close()
		events, failures = fs.Events, fs.Errors
	}
	watched := map[string]bool{}
	poll := time.NewTicker(w.Poll)
	defer poll.Stop()
	settle := time.NewTimer(0)
	defer settle.Stop()
	for {
		if fs != nil && w.addFolders(fs, watched) {
			settle.Reset(w.Settle) // a file may have changed before its folder was watched
		}
		select {
		case <-ctx.Done():
			return
		case _, ok := <-events:
			if !ok {
				events = nil
			}
			settle.Reset(w.Settle)
			continue
		case _, ok := <-failures: // fsnotify sends nothing more until its error is read, and events may be lost
			if !ok {
				failures = nil
			}
			settle.Reset(w.Settle)
			continue
		case <-poll.C:
		case <-settle.C:
		}
		w.Look()
	}
}

// addFolders watches new folders and tells whether there were any.
func (w Watcher) addFolders(fs *fsnotify.Watcher, watched map[string]bool) (added bool) {
	for _, p := range w.Paths() {
		dir := filepath.Dir(p)
		if st, err := os.Stat(p); err == nil && st.IsDir() {
			dir = p
		}
		if !watched[dir] && fs.Add(dir) == nil {
			watched[dir], added = true, true
		}
	}
	return added
}
