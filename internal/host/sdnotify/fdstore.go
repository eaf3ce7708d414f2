package sdnotify

import (
	"context"
	"errors"
	"maps"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	firstFD = 3 // SD_LISTEN_FDS_START

	// namePrefix tells stored descriptors from those of a socket unit.
	namePrefix = "berth-"
)

// FDStore is the unit's file descriptor store: systemd holds what is in it while the service
// restarts, also after a crash, and closes it when the service stops. The process keeps a copy of
// each descriptor, because the agent may start again without exiting. The zero value keeps only
// those copies. It is safe for concurrent use.
type FDStore struct {
	socket Socket

	mu  sync.Mutex // guards fds
	fds map[string][]int
}

type storeKey struct{}

// StoreFromContext returns the store that Claim has found; nil if the unit has none.
func StoreFromContext(ctx context.Context) *FDStore {
	store, _ := ctx.Value(storeKey{}).(*FDStore)
	return store
}

// claimStore takes the descriptors that systemd has passed, see sd_listen_fds(3). FDSTORE is the
// size of the store: systemd sets it from version 254 on, and the packaged unit for older ones.
func claimStore(socket Socket) *FDStore {
	if size, _ := strconv.Atoi(takeVariable("FDSTORE")); size <= 0 || socket == "" {
		return nil
	}
	s := &FDStore{socket: socket, fds: map[string][]int{}}
	pid, count, names := takeVariable("LISTEN_PID"), takeVariable("LISTEN_FDS"), takeVariable("LISTEN_FDNAMES")
	list := strings.Split(names, ":")
	if pid != strconv.Itoa(os.Getpid()) || count != strconv.Itoa(len(list)) {
		list = nil
	}
	if takeVariable("RESTART_PAUSES") == "" { // the packaged unit sets it, and needs no mark
		s.beginStart(slices.Contains(list, startingName))
	}
	for i, stored := range list {
		unix.CloseOnExec(firstFD + i)
		escaped, ours := strings.CutPrefix(stored, namePrefix)
		if name, err := url.QueryUnescape(escaped); ours && err == nil {
			s.fds[name] = append(s.fds[name], firstFD+i)
		}
	}
	return s
}

func takeVariable(name string) string {
	defer os.Unsetenv(name)
	return os.Getenv(name)
}

// fdName escapes name: systemd separates names by colons.
func fdName(name string) string { return "FDNAME=" + namePrefix + url.QueryEscape(name) }

// Names lists what the store has.
func (s *FDStore) Names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.fds))
}

// Open returns copies of the descriptors with a name. The caller closes them.
func (s *FDStore) Open(name string) []*os.File {
	s.mu.Lock()
	defer s.mu.Unlock()
	var files []*os.File
	for _, fd := range s.fds[name] {
		if copied, err := duplicate(uintptr(fd)); err == nil {
			files = append(files, os.NewFile(uintptr(copied), name))
		}
	}
	return files
}

// Add stores sockets under a name.
func (s *FDStore) Add(name string, conns []syscall.Conn) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var fds []int
	for _, c := range conns {
		fd, err := duplicateConn(c)
		if err != nil {
			closeAll(fds)
			return err
		}
		fds = append(fds, fd)
	}
	// Without FDPOLL=0 systemd drops a socket that reports an error.
	if err := s.socket.send("FDSTORE=1\nFDPOLL=0\n"+fdName(name), fds...); err != nil {
		closeAll(fds)
		return err
	}
	if s.fds == nil {
		s.fds = map[string][]int{}
	}
	s.fds[name] = append(s.fds[name], fds...)
	return nil
}

// Remove closes the descriptors with a name. systemd closes its own a moment later.
func (s *FDStore) Remove(name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fds[name] == nil {
		return nil
	}
	closeAll(s.fds[name])
	delete(s.fds, name)
	return s.socket.send("FDSTOREREMOVE=1\n" + fdName(name))
}

func duplicate(fd uintptr) (int, error) { return unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, firstFD) }

func duplicateConn(c syscall.Conn) (copied int, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}
	closed := raw.Control(func(fd uintptr) { copied, err = duplicate(fd) })
	return copied, errors.Join(closed, err)
}

func closeAll(fds []int) {
	for _, fd := range fds {
		_ = unix.Close(fd)
	}
}
