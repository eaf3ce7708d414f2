package datamove

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"

	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/cmd/berth/internal/hostinit/internal/supervisor"
	"berth/internal/backoff"
	"berth/internal/datadir"
)

func tryLock(f *os.File) bool {
	return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil
}

// InUse reports whether an agent has the data directory.
func InUse(dataDir string) bool {
	f, err := os.OpenInRoot(dataDir, datadir.Lock.Name)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	return !tryLock(f)
}

var ErrInUse = errors.New("an agent keeps using the data directory: stop it, and try again")

// WhenUnused runs change as soon as no agent has the data directory. An agent that starts
// meanwhile waits for the lock. It returns ErrInUse when ctx ends first.
func WhenUnused(ctx context.Context, dataDir string, change func(hostfs.Root) error) error {
	root, err := hostfs.OpenRoot(dataDir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	lock, err := root.Open(datadir.Lock.Name)
	if errors.Is(err, fs.ErrNotExist) { // no agent has run here
		return change(root)
	}
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	for !tryLock(lock) {
		if backoff.Sleep(ctx, time.Millisecond) != nil {
			return ErrInUse
		}
	}
	return change(root)
}

// restartTries covers a new agent that gets the lock before this process does.
const restartTries = 3

// Around restarts or stops the service, as verb says, and runs change between the old agent and the next one.
// Waiting for the end of a stop would not do: with socket activation any query starts the service again.
func Around(ctx context.Context, service supervisor.Service, verb, dataDir string, change func(hostfs.Root) error) (err error) {
	// Without an agent the change precedes the job, so that a failure starts none.
	once, cancel := context.WithCancel(ctx)
	cancel()
	if err = WhenUnused(once, dataDir, change); err == nil {
		return service.Do(ctx, verb)
	} else if !errors.Is(err, ErrInUse) {
		return err
	}
	for range restartTries {
		restarting, restarted := context.WithCancel(context.WithoutCancel(ctx))
		changed := make(chan error, 1)
		go func() { changed <- WhenUnused(restarting, dataDir, change) }()
		restartErr := service.Do(ctx, verb)
		restarted()
		if err = <-changed; restartErr != nil || !errors.Is(err, ErrInUse) {
			return errors.Join(restartErr, err)
		}
	}
	return err
}
