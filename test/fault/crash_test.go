//go:build fault && amd64

package fault

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// crashEnv makes this binary the server of TestCrash_AtEachWriteToTheDisk, which has its data and notes in the folder that
// crashEnv names. With traceEnv too, the binary is the process that traces the server, and copies that folder to traceEnv.
const (
	crashEnv = "BERTH_FAULT_CRASH"
	traceEnv = "BERTH_FAULT_TRACE"
)

// The copies run side by side, with one node ID and on ports that the kernel picks. If one got the address and port of the
// original, the others would take it for that, and refuse to start as its clones.
const originalAddr, copyAddr = "127.0.0.2", "127.0.0.1"

// crashConfig is a server that makes snapshots, removes old entries and begins new files of its log again and again.
func crashConfig(dir, addr string) store.Config {
	return store.Config{
		Logger: slog.New(slog.DiscardHandler), NodeName: "n1", DataDir: filepath.Join(dir, "data"), Server: true, BootstrapExpect: 1,
		Net:  store.NetConfig{BindAddr: addr, WANPort: -1},
		Raft: store.RaftConfig{SegmentBytes: 8 << 10, SnapshotThreshold: 8, SnapshotInterval: 20 * time.Millisecond, TrailingLogs: 4},

		HoldTimeout: patience(7 * time.Second), // the first write waits for the election
	}
}

// serving runs f with a store that leads.
func serving(dir, addr string, f func(context.Context, *store.Store) error) error {
	s, err := store.New(crashConfig(dir, addr))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	work, end := context.WithTimeout(ctx, patience(20*time.Second))
	defer end()
	err = f(work, s)
	cancel()
	return errors.Join(<-done, err) // a store that could not start has no leader either
}

const savedKeys, laterKeys, lastKeys = 20, 10, 10

// crashServer writes, saves and restores, and notes each step when the server has confirmed it.
func crashServer(dir string) error {
	notes, err := os.Create(filepath.Join(dir, "notes"))
	if err != nil {
		return err
	}
	return serving(dir, originalAddr, func(ctx context.Context, s *store.Store) error {
		put := func(name string, n int) error {
			for i := range n {
				key := fmt.Sprintf("%s/%02d", name, i)
				if _, err := s.KVApply(ctx, berth.KVOp{Verb: berth.KVSet, Entry: berth.KVEntry{Key: key, Value: bytes.Repeat([]byte(key), 100)}}); err != nil {
					return err
				}
				fmt.Fprintln(notes, key)
			}
			return nil
		}
		var backup bytes.Buffer
		if err := put("saved", savedKeys); err != nil {
			return err
		}
		if err := s.SnapshotSave(ctx, &backup); err != nil {
			return err
		}
		if err := put("later", laterKeys); err != nil {
			return err
		}
		fmt.Fprintln(notes, "restore")
		if err := s.SnapshotRestore(ctx, &backup); err != nil {
			return err
		}
		fmt.Fprintln(notes, "restored")
		return put("last", lastKeys)
	})
}

// afterCrash starts the server again and compares it with its notes.
func afterCrash(dir string) error {
	b, err := os.ReadFile(filepath.Join(dir, "notes"))
	if err != nil {
		return nil // it was killed before it did anything
	}
	notes := strings.Fields(string(b))
	return serving(dir, copyAddr, func(ctx context.Context, s *store.Store) error {
		if _, err := s.KVApply(ctx, berth.KVOp{Verb: berth.KVSet, Entry: berth.KVEntry{Key: "new"}}); err != nil {
			return fmt.Errorf("it takes no writes: %w", err)
		}
		has, _, err := s.KVKeys(ctx, "", "", berth.QueryOptions{})
		if err != nil {
			return err
		}
		had := func(key string) bool { return slices.Contains(has, key) }
		later := slices.ContainsFunc(has, func(k string) bool { return strings.HasPrefix(k, "later/") })
		switch {
		case slices.Contains(notes, "restored") && later:
			return fmt.Errorf("what a restore had removed is back: %v", has)
		case slices.Contains(notes, "restore") && later != had(fmt.Sprintf("later/%02d", laterKeys-1)):
			return fmt.Errorf("half of a restore: %v", has)
		}
		for _, key := range notes {
			if strings.Contains(key, "/") && !had(key) && !(strings.HasPrefix(key, "later/") && slices.Contains(notes, "restore")) {
				return fmt.Errorf("%s was confirmed and is lost: %v", key, has)
			}
		}
		return nil
	})
}

// A server that is killed at any of its writes to the disk starts again, and has what it had confirmed: at
// its first start, while it writes, makes snapshots, removes old entries, and restores a backup.
func TestCrash_AtEachWriteToTheDisk(t *testing.T) {
	dir, copies := t.TempDir(), t.TempDir()
	// The process that traces has no other children to wait for.
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = append(os.Environ(), crashEnv+"="+dir, traceEnv+"="+copies)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	crashes, err := os.ReadDir(copies)
	testutil.NoError(t, err)
	if len(crashes) < 100 {
		t.Fatalf("only %d writes were seen", len(crashes))
	}
	t.Logf("the server writes %d times, and starts with what each of them would find", len(crashes))
	var wg sync.WaitGroup
	todo := make(chan string)
	for range 3 {
		wg.Go(func() {
			for name := range todo {
				if err := afterCrash(filepath.Join(copies, name)); err != nil {
					t.Errorf("killed at write %s: %v", name, err)
				}
			}
		})
	}
	for _, c := range crashes {
		todo <- c.Name()
	}
	close(todo)
	wg.Wait()
}

// writing are the system calls that change files, and where the path or descriptor is.
var writing = map[uint64]string{
	syscall.SYS_WRITE: "write", syscall.SYS_PWRITE64: "pwrite", syscall.SYS_FTRUNCATE: "truncate", syscall.SYS_FALLOCATE: "allocate",
	syscall.SYS_RENAMEAT: "rename", syscall.SYS_RENAME: "rename", syscall.SYS_UNLINKAT: "remove", syscall.SYS_UNLINK: "remove",
	syscall.SYS_MKDIRAT: "make folder", syscall.SYS_OPENAT: "create",
}

// change says how a system call changes the files below dir; "" when it does not.
func change(pid int, dir string, r *syscall.PtraceRegs) string {
	name, ok := writing[r.Orig_rax]
	if !ok || r.Orig_rax == syscall.SYS_OPENAT && r.Rdx&syscall.O_CREAT == 0 {
		return ""
	}
	switch r.Orig_rax {
	case syscall.SYS_WRITE, syscall.SYS_PWRITE64, syscall.SYS_FTRUNCATE, syscall.SYS_FALLOCATE:
		file, err := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", pid, r.Rdi))
		if err != nil || !strings.HasPrefix(file, filepath.Join(dir, "data")) {
			return ""
		}
		return name + " " + file
	}
	return name
}

// trace runs the server, and copies its folder before each change of a file: what a kill at this moment leaves.
func trace(dir, copies string) error {
	runtime.LockOSThread() // all of a process's tracing has to come from the thread that started it
	defer runtime.UnlockOSThread()
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer null.Close()
	p, err := os.StartProcess("/proc/self/exe", []string{"crash"}, &os.ProcAttr{
		Env: os.Environ(), Files: []*os.File{null, null, os.Stderr}, Sys: &syscall.SysProcAttr{Ptrace: true},
	})
	if err != nil {
		return err
	}
	const sysgood, exitKill = 1, 1 << 20 // PTRACE_O_TRACESYSGOOD, PTRACE_O_EXITKILL
	var status syscall.WaitStatus
	if _, err := syscall.Wait4(p.Pid, &status, syscall.WALL, nil); err != nil {
		return err
	}
	if err := syscall.PtraceSetOptions(p.Pid, sysgood|exitKill|syscall.PTRACE_O_TRACECLONE); err != nil {
		return err
	}
	_ = syscall.PtraceSyscall(p.Pid, 0) // an error shows in the next wait
	inside := map[int]bool{}
	type call struct {
		tid  int
		what string
	}
	var changes []call // the first one is under way, the others wait: a copy needs files at rest
	seen := 0
	begin := func() error {
		seen++
		what := strings.NewReplacer(dir+"/data/", "", "/", "-").Replace(changes[0].what)
		return os.CopyFS(filepath.Join(copies, fmt.Sprintf("%03d %s", seen, what)), os.DirFS(dir))
	}
	for {
		tid, err := syscall.Wait4(-1, &status, syscall.WALL, nil)
		if err == syscall.EINTR {
			continue
		}
		if err != nil {
			return err
		}
		if tid == p.Pid && (status.Exited() || status.Signaled()) { // its other threads have ended before
			if status.ExitStatus() != 0 {
				return fmt.Errorf("the server ended with status %d", status.ExitStatus())
			}
			return nil
		}
		if !status.Stopped() {
			continue
		}
		signal := int(status.StopSignal())
		switch {
		case signal == int(syscall.SIGTRAP)|0x80:
			signal = 0
			if inside[tid] = !inside[tid]; !inside[tid] {
				if len(changes) == 0 || changes[0].tid != tid {
					break
				}
				if changes = changes[1:]; len(changes) > 0 {
					if err := begin(); err != nil {
						return err
					}
					_ = syscall.PtraceSyscall(changes[0].tid, 0)
				}
				break
			}
			var regs syscall.PtraceRegs
			if syscall.PtraceGetRegs(tid, &regs) != nil {
				break
			}
			if what := change(p.Pid, dir, &regs); what != "" {
				if changes = append(changes, call{tid, what}); len(changes) > 1 {
					continue
				}
				if err := begin(); err != nil {
					return err
				}
			}
		case signal == int(syscall.SIGTRAP), signal == int(syscall.SIGSTOP):
			signal = 0 // a new thread
		}
		_ = syscall.PtraceSyscall(tid, signal)
	}
}

// runCrashServer is the whole of the server's process, or of the one that traces it.
func runCrashServer(dir string) {
	err := error(nil)
	if copies := os.Getenv(traceEnv); copies == "" {
		err = crashServer(dir)
	} else {
		os.Unsetenv(traceEnv) // the next process is the server
		err = trace(dir, copies)
	}
	if err != nil {
		_, _ = io.WriteString(os.Stderr, err.Error()+"\n")
		os.Exit(1)
	}
}
