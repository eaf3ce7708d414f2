package filewatch

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestWatcher_GoesOnAfterTheKernelsQueueOverflows(t *testing.T) {
	text, _ := os.ReadFile("/proc/sys/fs/inotify/max_queued_events")
	queue, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || queue > 1<<17 {
		t.Skipf("cannot fill a queue of %q events", text)
	}
	dir := t.TempDir()
	files := []string{filepath.Join(dir, "a"), filepath.Join(dir, "b")}
	for _, file := range files {
		testutil.NoError(t, os.WriteFile(file, nil, 0o600))
	}
	flood := sync.OnceFunc(func() {
		for i := range queue + 5000 { // fsnotify has a buffer too, and the kernel merges equal events
			_ = os.Chmod(files[i%2], 0o600)
		}
	})
	var looks atomic.Int64
	w := Watcher{Paths: func() []string { return files }, Look: func() { flood(); looks.Add(1) }, Settle: 50 * time.Millisecond, Poll: time.Hour}
	go w.Run(t.Context())
	testutil.Eventually(t, 20*time.Second, 100*time.Millisecond, func() error {
		if looks.Load() < 6 {
			return errors.Join(errors.New("changes go unnoticed"), os.Chmod(files[0], 0o600))
		}
		return nil
	})
}
